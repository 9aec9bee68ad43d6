"""Access rules of the previews of timetable changes, and of overrides."""

from harness.routes import RIVAL, Rule
from harness.rules import fleet


class Resources(fleet.Resources):
    def scheduled_trip(self):
        return self.fleet.trips(schedule_id=self.schedule())[0]["id"]

    def other_trip(self):
        return self.fleet.trip()["id"]


TARGET = {"to": lambda resources: [resources.other_trip()]}
OWN = fleet.CATALOG - RIVAL
RULES = [
    Rule("POST operator/routes/{line}/preview", OWN, fleet.ROUTE),
    Rule("POST operator/schedules/{schedule}/preview", OWN, fleet.SCHEDULE),
    Rule("POST catalog/trips/{own_trip}/delay/preview", OWN, {"minutes": 5}),
    Rule("POST catalog/trips/{own_trip}/progress", OWN, {"departed_stops": 0}),
    Rule("POST catalog/trips/{own_trip}/progress/preview", OWN, {"departed_stops": 0}),
    Rule("POST catalog/trips/{own_trip}/end", OWN, {"last_stop": 1, "force": True}),
    Rule("POST catalog/trips/{own_trip}/end/preview", OWN, {"last_stop": 1}),
    Rule("POST catalog/trips/{own_trip}/reseat", OWN, {"block": {"seats": ["1A"]}}),
    Rule("POST catalog/trips/{own_trip}/reseat/preview", OWN, {"block": {"seats": ["1A"]}}),
    Rule("POST catalog/trips/{own_trip}/rebook", OWN, TARGET),
    Rule("POST catalog/trips/{own_trip}/rebook/preview", OWN, {"all": True}),
    Rule("GET catalog/trips/{own_trip}/unrefunded", fleet.VIEW - RIVAL),
    Rule("GET operator/seat-maps/{own_trip}/load", fleet.VIEW - RIVAL),
    Rule("GET operator/seat-maps/{own_trip}/channels", fleet.VIEW - RIVAL),
    Rule("POST catalog/trips/{scheduled_trip}/follow", OWN, {"aspects": ["times"]}),
]
