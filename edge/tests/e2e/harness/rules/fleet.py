"""Access rules of the fleet, catalog and search routes."""

from functools import cached_property

from harness import routes
from harness.client import ok, unique
from harness.fleet import STOPS, Fleet, archive, day, feed
from harness.routes import HOST, PUBLIC, RIVAL, Rule, can
from harness.shop import LAYOUT, PRICES, performance
from harness.waiting import until

FEED = archive(feed({"t": [("Central", "08:00"), ("Coast", "09:00")]}))


class Resources(routes.Resources):
    @cached_property
    def fleet(self):
        """The rival's requests name objects of its own organisation."""
        acts = self.caller.headers.get("X-Organisation") not in (None, self.org.id)
        return Fleet(self.caller if acts else self.org.owner)

    def bus(self):
        return self.fleet.bus()["id"]

    def line(self):
        return self.fleet.route()["id"]

    def priced_line(self):
        """A dispatcher can use only the prices that a route has."""
        return self.fleet.trip()["route_id"]

    def schedule(self):
        return self.fleet.schedule(self.fleet.schedule_body(last_day=day(2)))["id"]

    def own_trip(self):
        return self.fleet.trip()["id"]

    def upload(self):
        return ok(self.fleet.upload(FEED, name=unique("f")), 201)["id"]

    def previewed(self):
        upload = self.upload()
        self.fleet.preview({"id": upload}, days=1)
        return upload

    def own_event(self):
        return ok(self.fleet.staff.post("catalog/events", slug=unique("e"), name="Gala"), 201)[
            "slug"
        ]

    def priced_event(self):
        slug = self.own_event()
        ok(self.fleet.staff.post(f"catalog/events/{slug}/shows", **performance()), 201)
        return slug

    def station(self):
        def found():
            return self.shop.public.get("search", to="Coast", **{"from": "Central"}).is_success

        if not found():
            self.own_trip()
            until(found)
        return "Central"


VIEW, FLEET, CATALOG = can("view"), can("fleet"), can("catalog")
ROUTE = {"name": "Coast express", "stops": STOPS}
RUN = {"route_id": "{priced_line}", "bus_id": "{bus}", "departure": "08:00", "prices": PRICES}
SCHEDULE = RUN | {"first_day": day(2), "last_day": day(2)}
IMPORT = {"bus_id": "{bus}", "from": day(2), "days": 1, "prices": PRICES}
RULES = [
    Rule("GET search", PUBLIC, {"from": "{station}", "to": "Coast", "date": day(2)}),
    Rule("GET search/stations", PUBLIC, {"q": "cent"}),
    Rule("PUT shows/{show}", HOST, {"prices": [{"amount": 100}]}),
    Rule("POST shows/{show}/cancel", HOST, {"reason": "Illness"}),
    Rule("GET operator/buses", VIEW),
    Rule("POST operator/buses", FLEET, {"plate": "{new_name}", "capacity": 12}),
    Rule("GET operator/buses/{bus}", VIEW - RIVAL),
    Rule("PUT operator/buses/{bus}", FLEET - RIVAL, {"name": "Spare"}),
    Rule("DELETE operator/buses/{bus}", FLEET - RIVAL),
    Rule("POST operator/layouts/preview", FLEET, {"layout": LAYOUT}),
    Rule("GET operator/routes", VIEW),
    Rule("POST operator/routes", CATALOG, ROUTE),
    Rule("GET operator/routes/{line}", VIEW - RIVAL),
    Rule("PUT operator/routes/{line}", CATALOG - RIVAL, ROUTE),
    Rule("DELETE operator/routes/{line}", CATALOG - RIVAL),
    Rule("GET operator/schedules", VIEW),
    Rule("POST operator/schedules", CATALOG, SCHEDULE),
    Rule("GET operator/schedules/{schedule}", VIEW - RIVAL),
    Rule("PUT operator/schedules/{schedule}", CATALOG - RIVAL, SCHEDULE),
    Rule("DELETE operator/schedules/{schedule}", CATALOG - RIVAL),
    Rule("GET operator/imports", CATALOG),
    Rule("POST operator/imports", CATALOG, upload=lambda _: FEED),
    Rule("GET operator/imports/{upload}", CATALOG - RIVAL),
    Rule("POST operator/imports/{previewed}/preview", CATALOG - RIVAL, IMPORT),
    Rule("POST operator/imports/{previewed}/apply", CATALOG - RIVAL),
    Rule("GET catalog/trips", VIEW),
    Rule("POST catalog/trips", CATALOG, RUN | {"date": day(2)}),
    Rule("GET catalog/trips/{own_trip}", VIEW - RIVAL),
    Rule("PUT catalog/trips/{own_trip}", CATALOG - RIVAL, {"title": "Relief coach"}),
    Rule("POST catalog/trips/{own_trip}/preview", CATALOG - RIVAL, {"title": "Relief coach"}),
    Rule("PUT catalog/trips/{own_trip}/crew", FLEET - RIVAL, {"crew": []}),
    Rule("POST catalog/trips/{own_trip}/delay", CATALOG - RIVAL, {"minutes": 5}),
    Rule("POST catalog/trips/{own_trip}/vehicle", FLEET - RIVAL, {"bus_id": "{bus}"}),
    Rule("POST catalog/trips/{own_trip}/vehicle/preview", FLEET - RIVAL, {"bus_id": "{bus}"}),
    Rule("POST catalog/trips/{own_trip}/cancel", CATALOG - RIVAL, {"reason": "Snow"}),
    Rule("GET catalog/events", VIEW),
    Rule("POST catalog/events", CATALOG, {"slug": "{new_name}", "name": "Gala"}),
    Rule("GET catalog/events/{own_event}", VIEW - RIVAL),
    Rule("PUT catalog/events/{own_event}", CATALOG - RIVAL, {"name": "Renamed"}),
    Rule("DELETE catalog/events/{own_event}", CATALOG - RIVAL),
    Rule("POST catalog/events/{priced_event}/shows", CATALOG - RIVAL, performance()),
]
