"""Access rules of the waitlist routes."""

from functools import cached_property

from harness import routes
from harness.routes import ADMIN, OWNER, RIVAL, USERS, Rule, can
from harness.waitlist import SoldOut


class Resources(routes.Resources):
    @cached_property
    def sale(self):
        return SoldOut(self.shop, self.org)

    def sold_out_show(self):
        return self.sale.show["id"]

    def entry(self):
        return self.sale.join(self.owner).id

    def party(self):
        return self.sale.join().id

    def awaited_show(self):
        self.party()
        return self.sold_out_show()


RULES = [
    Rule("POST waitlist", USERS, {"show_id": "{sold_out_show}", "passengers": ["adult"]}),
    Rule("GET waitlist", USERS),
    Rule("GET waitlist/{entry}", OWNER | ADMIN),
    Rule("POST waitlist/{entry}/leave", OWNER),
    Rule("GET operator/waitlists", can("orders")),
    Rule("GET operator/waitlists/{awaited_show}", can("orders") - RIVAL),
    Rule("POST operator/waitlist-entries/{party}/remove", can("orders") - RIVAL),
]
