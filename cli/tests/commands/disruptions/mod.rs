//! Bookings outlive their seats. Each test counts the sold seats of every leg.

mod blocks;
mod cancellations;
mod patches;
mod revisions;
mod routes;
mod vehicles;

use serde_json::{Value, json};

use crate::operator::Operator;

/// The trip `t`, with the seats 1A, 1B, 2A and 2B and no times.
async fn coach() -> Operator {
    let operator = Operator::start().await;
    operator.script("trip open t --layout ~/four-seats.txt --stops Ash,Birch,Cedar,Dale");
    operator
}

impl Operator {
    /// Books on the trip `t` under the id `#number`.
    fn book(&self, number: u8, places: &str) {
        self.script(&format!("hold t {places} --id #{number}\nconfirm t #{number}"));
    }

    fn one_json(&self, line: &str) -> Value {
        self.json(line).remove(0)
    }

    /// The id of the only block of `t`.
    fn block_id(&self) -> String {
        self.one_json("blocks t")["blocks"][0]["id"].as_str().unwrap().to_owned()
    }

    /// Checks the sold places on each leg of `t`, and the passengers who lack one.
    #[track_caller]
    fn assert_sold(&self, sold: &[u32], displaced_passengers: u32) {
        let trip = self.one_json("trip show t");
        let legs = 0..trip["stops"].as_array().unwrap().len().max(2) - 1;
        let on_leg = |leg: usize| self.one_json(&format!("trip show t --legs {leg}..{}", leg + 1));
        let found = Value::from_iter(legs.map(|leg| on_leg(leg)["totals"]["sold"].take()));
        assert_eq!(found, json!(sold));
        assert_eq!(trip["displaced"]["passengers"], displaced_passengers);
        let listed = self.one_json("holds t --displaced");
        assert_eq!(trip["displaced"]["bookings"], listed["holds"].as_array().unwrap().len());
        assert_eq!(self.one_json("trip manifest t")["displaced"], trip["displaced"]);
    }
}
