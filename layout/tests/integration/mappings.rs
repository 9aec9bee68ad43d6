//! Seat lists with other headings, and those that would sell places that do not exist.

use seatgrid_layout::limits::MAX_SEATS;
use seatgrid_layout::{LayoutDocument, LayoutError, Problem};

/// ` / ` separates the lines.
fn parse(list: &str, columns: &str) -> Result<LayoutDocument, LayoutError> {
    LayoutDocument::parse_mapped("x", &list.replace(" / ", "\n"), columns, MAX_SEATS)
}

/// Each seat as `name/zone+attribute`, without the zone `Standard`. ` | ` separates the rows.
fn describe(document: &LayoutDocument) -> String {
    let layout = &document.layout;
    let rows = layout.rows.iter().map(|row| {
        let places = row.places.iter().map(|place| {
            let Some(seat) = place else { return "_".to_owned() };
            let zone = format!("/{}", layout.zones[usize::from(seat.zone)].name);
            let marks =
                String::from_iter(seat.attributes.iter().map(|it| format!("+{}", it.name())));
            format!("{}{}{marks}", seat.name, zone.replace("/Standard", ""))
        });
        Vec::from_iter(places).join(" ")
    });
    Vec::from_iter(rows).join(" | ")
}

#[track_caller]
fn reads(list: &str, columns: &str, seats: &str) {
    match parse(list, columns) {
        Ok(document) => assert_eq!(describe(&document), seats, "{list}"),
        Err(error) => panic!("{list}: {error}"),
    }
}

#[track_caller]
fn refuses(list: &str, columns: &str, message: &str) {
    let error = parse(list, columns).expect_err(list).to_string();
    assert!(error.starts_with(message), "{list}: {error}");
}

#[track_caller]
fn asks(list: &str, columns: &str, mapping: &str) {
    let error = parse(list, columns).expect_err(list);
    let Problem::OpenMapping(open) = &*error.problem else { panic!("{list}: {error}") };
    assert_eq!(open.mapping, mapping, "{list}");
    assert!(error.to_string().ends_with(&format!("\"{mapping}\"")), "{error}");
    assert!(error.hint().unwrap().len() <= 256, "a node would cut the hint");
}

#[test]
fn common_spellings_need_no_mapping() {
    reads("seat_id,seat_row,seat_number,status / A1,A,1,available", "", "A-1");
    reads("Coach Code,Class,Berth Number,Berth Type / B1,3A,1,LB", "", "B1-1/3A+berth_lower");
    reads("id,hall_id,row_id,seat_letter,x,y,price / 7,1,4,A,0,0,9.50", "", "4-A");
    reads("section_id,section_label,row,seat / 1,Box,A,1", "section_id=ignore", "Box-A-1");
    reads(",Row,Column,Seat type / 0,1,A,VIP / 1,2,A,Regular", "", "1-A/VIP | 2-A/Regular");
    reads(
        "No,Seat code,Cabin / 1,1A,First Class / 2,9A,Economy",
        "",
        "1A/First Class | 9A/Economy",
    );
    reads("Row,Seats per row / A,2 / B,3", "", "A-1 A-2 | B-1 B-2 B-3");
    reads("Coach,Seat,Table / 1,11,yes / 1,12,no", "", "1-11+table _ 1-12");
}

#[test]
fn a_list_without_rows_takes_them_from_its_seat_names() {
    reads("Seat,Class / 1A,Business / 1C,Business", "", "1A/Business 1C/Business");
    reads("Seats / Seat / 10B / 2B / 2C / 2A", "", "2A 2B 2C | 10B");
    reads("Section;Seat / L;A1 / L;A2 / L;A5 / L;B1", "", "L-A1 L-A2 _ L-A5 | L-B1");
    reads("Seat,Class,Window / 1A,Coach,no", "", "1A/Coach");
    reads("Seat / 1-2", "", "1 _ 2");
    assert_eq!(parse("Seat / 14C", "").unwrap().plan().seat_text(0), "Row 14, seat C");
    refuses("Seat,Class / 1A,First / Page 1,", "", "x:3: seat \"Page 1\" does not look like");
    refuses("Seat / 1A / 1-A", "", "x:3: seat \"1-A\" is spelt \"1A\" on line 2");
}

#[test]
fn an_unknown_column_is_refused_with_the_mapping_that_reads_it() {
    let list = "Plan / Vaunu;Paikka;Luokka;Huom. / 1;11;Ekstra;uusi / 2;11;Eko;";
    asks(list, "", "Vaunu=?, Paikka=?, Luokka=?, Huom.=?");
    refuses(
        list,
        "",
        "x:2: no column is known to be the seat; unknown column \"Vaunu\" (with \"1\")",
    );
    asks(list, "paikka=seat, Luokka=?", "Vaunu=?, Luokka=?, Huom.=?, paikka=seat");
    reads(list, "Vaunu=coach, Paikka=seat, Luokka=zone, Huom.=ignore", "1-11/Ekstra | 2-11/Eko");
    reads(list, "#1=coach,#2=seat,#3=zone,#4=ignore", "1-11/Ekstra | 2-11/Eko");
    assert!(parse("Row,Seat,Note / A,1,new", "Note=ignore").unwrap().warnings.is_empty());
}

#[test]
fn no_column_that_could_restrict_a_seat_is_dropped_unasked() {
    asks("Row,Seat,Note / A,1, / A,2,broken", "", "Note=?");
    asks("Row,Seat,Sellable now / A,1,no", "", "Sellable now=?");
    asks("Row,Seat / A,1,,crew", "", "#4=?");
    asks("Row,Seat,Note,Note,\"a=b, $c\" / A,1,x,y,z", "", "#3=?, #4=?, a b c=?");
    asks("Row,Seat,Note / A,1,Total / A,2,", "", "Note=?");
    asks("Row,Seat,Type / A,1,Crew / A,2,Window", "", "Type:Crew=?");
    asks("Row,Seat,Gender / A,1,female / A,2,male", "", "Gender:male=?");
    asks("Row,Seat,Women only / A,1,F", "", "Women only:F=?");
    reads("Row,Seat,Note / A,1,", "", "A-1");
}

#[test]
fn a_mapping_overrides_a_heading() {
    reads("Row,Seat,Class,Tier / A,1,x,Gold", "Class=ignore", "A-1/Gold");
    reads("Row,Seat,Platz / A,x,1", "Seat=ignore", "A-1");
    reads("Area,Row,Seat / L,A,1", "Area=section", "L-A-1");
    reads("Level,Section,Row,Seat / 1,L,A,1 / 2,L,A,1", "Level=deck", "L-1-A-1 | L-2-A-1");
    reads("Z,Row,A / 3,B,1", "A=seat, Z=last_seat", "B-1 B-2 B-3");
    reads("Row,Seat / A,1,x", "#3=quiet", "A-1+quiet");
    reads("Row,Seat,Aisle / A,1,1 / A,2,2", "Aisle=ignore", "A-1 A-2");
}

#[test]
fn a_mapping_gives_values_a_meaning() {
    let list = "Row,Seat,Code / A,1,1 / A,2,0 / A,3,*";
    asks(list, "Code:1=window+power", "Code:0=?, Code:*=?, Code:1=window+power");
    reads(list, "Code:1=window+power, Code:0=ignore, Code:*=blocked", "A-1+window+power A-2 _");
}

#[test]
fn a_mapping_selects_one_of_several_vehicles() {
    let list = "aircraft_code,seat_no / 319,1A / 320,1A / 320,1B / 321,2A";
    asks(list, "", "aircraft_code=?");
    reads(list, "aircraft_code:320=only", "1A 1B");
    reads(list, "aircraft_code:319=only, aircraft_code:321=only", "1A | 2A");
    refuses(
        list,
        "aircraft_code:330=only",
        "x: the mapping entry \"aircraft_code:330=only\" selects no",
    );
    refuses("Hall,Seat / 1,A1 / ,A2", "Hall:1=only", "x:3: found an empty cell");
}

#[test]
fn a_file_can_hold_its_mapping() {
    for line in
        ["columns: R=row, S=seat", "Columns:R=row;S=seat;;", "\"columns: R=row\",\"S=seat\""]
    {
        let list = format!("{line} / Town hall / R;S / A;1");
        reads(&list, "", "A-1");
        reads(&list, "R=section", "A-1");
        assert_eq!(parse(&list, "").unwrap().layout.name, "Town hall");
    }
    refuses("Hall / columns: R=rwo / R,Seat / A,1", "", "x:2: the mapping entry \"R=rwo\" has the");
}

#[test]
fn a_wrong_mapping_names_its_entry() {
    let list = "Coach,Row,Seat,Note,Note / 1,A,1,x,y";
    for (columns, message) in [
        ("Row", "x: the mapping entry \"Row\" is not COLUMN=MEANING"),
        (
            "Row=line",
            "x: the mapping entry \"Row=line\" has the unknown meaning \"line\"; expected",
        ),
        ("#4:x=zone", "x: the mapping entry \"#4:x=zone\" has the unknown meaning \"zone\""),
        (
            "Nte=ignore",
            "x: the mapping entry \"Nte=ignore\" names no column; the list has Coach, Row",
        ),
        ("#6=ignore", "x: the mapping entry \"#6=ignore\" names no column"),
        (
            "Note=ignore",
            "x: the mapping entry \"Note=ignore\" fits several columns; name one of #4, #5",
        ),
        ("#4=zone,#5=zone", "x: the mapping entry \"#5=zone\" repeats the meaning of #4"),
        ("#4=section", "x:1: column \"#4\" cannot be \"section\""),
        ("Row:A=blocked", "x:1: column \"Row\" is read as \"row\", so its values cannot be mapped"),
    ] {
        refuses(list, columns, message);
    }
    refuses(list, &",".repeat(20_000), "x: bytes in the mapping: found 20000");
    refuses("name: Bus / zone: Z / 1A", "A=row", "x: found a column mapping, expected none");
}

#[test]
fn a_list_without_headings_does_not_lose_its_first_seat() {
    let list = "Town hall / 1,A,free / 1,B,free / 2,A,blocked";
    asks(list, "", "#1=?, #2=?, #3=?");
    asks(list, "#2=seat, #3=status", "#1=?, #2=seat, #3=status");
    reads(list, "#1=row, #2=seat, #3=status", "1-A 1-B");
    refuses(list, "1=row, A=seat", "x: the mapping entry \"1=row\" names no column");
}

#[test]
fn a_number_of_seats_is_not_read_as_one_seat() {
    asks("Row,Seats / A,2 / B,3", "", "Seats=?");
    asks("Section,Seats / Stalls,200", "", "Seats=?");
    reads("Row,Seats / A,2 / B,3", "Seats=seat_count", "A-1 A-2 | B-1 B-2 B-3");
    reads("Row,Seats / A,2 / B,3", "Seats=seat", "A-2 | B-3");
    refuses("Row,Seats / A,5000", "Seats=seat_count", "x:2: seat count \"5000\" is not a number");
}

#[test]
fn a_blocked_seat_becomes_a_gap() {
    reads("Row,Seat,Blocked / 1,A,yes / 1,B,", "", "_ 1-B");
    reads("Row,Seat,is_available / A,4,1 / A,1,1 / A,2,0 / A,3,1", "", "A-1 _ A-3 A-4");
    reads("Row,Seat,Zone,Status / A,1,Crew,Out of service / B,1,Rear,", "", "B-1/Rear");
    asks("Row,Seat,Status / A,1,free / A,2,booked / A,3,", "", "Status:booked=?, Status:empty=?");
    asks("Row,Seat,Available / A,1,x / A,2,", "", "Available:x=?");
    reads("Row,Seat,Available / A,1,yes / A,2,", "Available:empty=blocked", "A-1 _");
    refuses("Row,Seat,Blocked / A,1,x / A,1,", "", "x:3: seat \"A-1\" is already listed");
    let standing = parse("Section,Row,Seat,Capacity,Blocked / L,A,1,, / Pit,,,9,x", "").unwrap();
    assert_eq!(standing.layout.general_admission_capacity(), 0);
}

#[test]
fn positions_levels_and_women_only_reach_the_layout() {
    reads("Row,Seat,Position / 1,A,WS / 1,B,MS / 1,C,AS", "", "1-A+window 1-B 1-C+aisle");
    reads(
        "Coach,Cabin,Berth,Level,Women only / 1,1,1,lower,yes / 1,1,2,upper,yes / 1,2,3,middle,",
        "",
        "1-1-1+women_only+berth_lower 1-1-2+women_only+berth_upper | 1-2-3+berth_middle",
    );
    reads(
        "Coach,Bay,Seat,Type,Quota / 1,1,1,Lower,Ladies / 1,1,2,Middle,General / 1,1,3,Upper,",
        "",
        "1-1-1+women_only+berth_lower 1-1-2+berth_middle 1-1-3+berth_upper",
    );
    asks("Coach,Seat,Type / 1,1,LB / 1,2,Middle / 1,3,Window", "", "Type:Middle=?");
    asks("Coach,Seat,Position / 1,1,Lower / 1,2,Upper", "", "Position:Lower=?, Position:Upper=?");
    refuses(
        "Section,Row,Seat,Capacity,Ladies / Pit,,,9,x",
        "",
        "x:2: found a standing area for women",
    );
}

#[test]
fn a_merged_cell_does_not_leave_half_a_compartment_open_to_anybody() {
    let list = "Coach,Compartment,Seat,Women only / 1,1,1,yes / 1,1,2,";
    refuses(list, "", "x:3: found an empty cell in a compartment that is women-only on line 2");
    reads(&format!("{list}no"), "", "1-1-1+women_only 1-1-2");
    refuses("Cabin,Berth / #REF!,1", "", "x:2: cell \"#REF!\" is a formula error");
    reads(list, "Women only:empty=ignore", "1-1-1+women_only 1-1-2");
}

#[test]
fn a_line_that_may_be_a_total_is_not_sold() {
    let hall = |above: &str, below: &str| {
        format!("Section,Row,Seat,Capacity / {above} / Stalls,A,1-10, / Stalls,B,1-10, / {below}")
    };
    let cause =
        "x:5: standing area \"All seats\" may be a total, because its capacity equals the seats";
    refuses(&hall("", "All seats,,,20"), "", cause);
    refuses(&hall("", "All seats,,,21"), "", "x:5: standing area \"All seats\" may be a total");
    refuses(&hall("", "Total upstairs,,,7"), "", "x:5: standing area \"Total upstairs\" may be");
    refuses(&hall("House,,,20", ""), "", "x:2: standing area \"House\" may be a total");
    refuses(&hall("House,,,25", "Pit,,,5"), "", "x:2: standing area \"House\" may be a total");
    for (area, places) in [("Pit,,GA,20", 20), ("Standing room,,,20", 20), ("Pit,,,21", 21)] {
        let layout = parse(&hall("", area), "").unwrap().layout;
        assert_eq!((layout.seat_count(), layout.general_admission_capacity()), (20, places));
    }
}

#[test]
fn two_spellings_of_a_zone_are_refused() {
    let list = |usual: &str, other: &str| {
        format!("Row,Seat,Class / 1,A,{usual} / 1,B,{usual} / 1,C,{usual} / 2,A,{other}")
    };
    for (usual, other) in [
        ("First", "First."),
        ("First", "Frist"),
        ("First", "**First**"),
        ("First class", "First-class"),
        ("Économie", "Economie"),
        ("Cat 1", "Cat01"),
    ] {
        let message = format!("x:5: zone {other:?} is spelt {usual:?} on line 2");
        refuses(&list(usual, other), "", &message);
    }
    for (usual, other) in [
        ("A", "A+"),
        ("A", "A-"),
        ("1.5", "15"),
        ("Lower", "Tower"),
        ("ZoneA", "ZoneB"),
        ("10", "100"),
    ] {
        assert_eq!(parse(&list(usual, other), "").unwrap().layout.zones.len(), 2);
    }
}

fn stored(text: &str, places: u64) -> LayoutDocument {
    LayoutDocument::parse_stored(text, places, &["Standard".to_owned()]).unwrap()
}

#[test]
fn a_list_that_an_earlier_release_stored_keeps_its_seats() {
    let text = "Coach Code,Row,Seat,Blocked,Position,Note\nB1,1,A,yes,AS,x\nB1,1,B,,AS,\n";
    assert_eq!(describe(&stored(text, 2)), "1-A 1-B");
    assert_eq!(describe(&stored("columns: R=row\nRow,Seat\nA,1", 1)), "A-1");
}

#[test]
fn a_list_that_is_stored_today_keeps_its_mapping_and_restrictions() {
    for (text, columns, is_text_kept) in [
        ("Row,Seat\nA,1", "", true),
        ("name: Bus\nzone: Standard\n1A", "", true),
        ("Row,Seat,Women only\nA,1,yes", "", false),
        ("\u{feff}R;S;N\rA;1;x", "R=row\nS=seat; N=quiet", false),
        ("columns: R=row\nR,Seat\nA,1", "R=section", false),
    ] {
        let document = parse(text, columns).unwrap();
        let to_store = document.text_to_store(text, columns);
        assert_eq!(to_store == text, is_text_kept, "{to_store}");
        assert_eq!(stored(&to_store, 1), document, "{to_store}");
        assert_eq!(LayoutDocument::parse("x", &to_store).unwrap(), document, "{to_store}");
    }
}
