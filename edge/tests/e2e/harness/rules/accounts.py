"""Access rules of verification and the change of an address."""

from harness import routes
from harness.routes import USERS, Rule
from harness.shop import PASSWORD

Resources = routes.Resources

RULES = [
    Rule("POST auth/me/verification", USERS, {"channel": "sms"}, (409,)),
    Rule("POST auth/me/verification/confirm", USERS, {"token": "x"}, (400,)),
    Rule(
        "POST auth/me/email", USERS, {"email": "{new_email}", "password": f"not {PASSWORD}"}, (400,)
    ),
]
