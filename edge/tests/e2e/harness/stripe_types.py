"""Checks Stripe objects, events and requests against the official `stripe` package.

Every field must exist in the package's types with that type and, for an enum, a listed value.
Only the fields that the edge needs are required.

As a program, it checks the JSON lines on its standard input. Each is `{"object": …}`,
`{"payload": …, "signature": …, "secret": …}` or `{"method": …, "path": …, "params": [[k, v]]}`.
"""

import inspect
import json
import re
import sys
import typing
from collections.abc import Iterable
from typing import Any, ForwardRef, Literal

import stripe
from stripe import params

_MONEY = {"id", "created", "amount", "currency", "status"}
_OBJECTS: dict[str, tuple[type, set[str]]] = {
    "payment_intent": (stripe.PaymentIntent, _MONEY | {"client_secret", "metadata"}),
    "refund": (stripe.Refund, _MONEY | {"payment_intent", "metadata"}),
    "dispute": (stripe.Dispute, _MONEY | {"payment_intent", "reason", "is_charge_refundable"}),
    "charge": (stripe.Charge, {"id", "payment_intent"}),
    "event": (stripe.Event, {"id", "type", "data"}),
}
_REQUESTS = {
    r"POST /v1/payment_intents": params.PaymentIntentCreateParams,
    r"GET /v1/payment_intents": params.PaymentIntentListParams,
    r"GET /v1/payment_intents/\w+": params.PaymentIntentRetrieveParams,
    r"POST /v1/payment_intents/\w+": params.PaymentIntentModifyParams,
    r"POST /v1/payment_intents/\w+/cancel": params.PaymentIntentCancelParams,
    r"POST /v1/refunds": params.RefundCreateParams,
    r"GET /v1/refunds": params.RefundListParams,
    r"GET /v1/disputes": params.DisputeListParams,
}
# The package describes a later API version than the edge's. stripe 10.12.0, which describes the
# edge's 2024-06-20, has the parameter on the left.
_RENAMED = {"payment_method_types": "allowed_payment_method_types"}


class MismatchError(ValueError):
    pass


def check_object(value: dict[str, Any]) -> None:
    if value.get("object") == "list":
        _check(value.get("has_more"), bool, "list.has_more")
        for item in value["data"]:
            check_object(item)
        return
    _require(value.get("object") in _OBJECTS, f"unknown object {value.get('object')!r}")
    name = value["object"]
    cls, needed = _OBJECTS[name]
    _require(needed <= value.keys(), f"{name} lacks {sorted(needed - value.keys())}")
    _check(value, cls, name)
    if cls is stripe.Refund:
        # These values are only in the field's documentation.
        documented = re.findall(r"Status of the refund\. This can be.*", inspect.getsource(cls))
        _require(f"`{value['status']}`" in documented[0], f"refund.status is {value['status']!r}")


def check_event(payload: str, signature: str, secret: str) -> None:
    stripe.Webhook.construct_event(payload, signature, secret)
    event = json.loads(payload)
    check_object(event)
    subject = event["data"]["object"]
    check_object(subject)
    is_about_it = event["type"].split(".")[-2] == subject["object"]
    _require(is_about_it, f"{event['type']} carries a {subject['object']}")


def check_request(method: str, path: str, pairs: Iterable[tuple[str, str]]) -> None:
    call = f"{method} {path}"
    matching = [cls for pattern, cls in _REQUESTS.items() if re.fullmatch(pattern, call)]
    _require(bool(matching), f"unknown request {call}")
    cls, names = matching[0], set()
    for key, text in pairs:
        name, *indexes = re.findall(r"[^\[\]]+", key)
        value: Any = int(text) if text.isdigit() and not indexes else text
        for index in reversed(indexes):
            value = [value] if index.isdigit() else {index: value}
        _check({_RENAMED.get(name, name): value}, cls, call)
        names.add(name)
    missing = cls.__required_keys__ - names
    _require(not missing, f"{call} lacks {sorted(missing)}")


def _check(value: Any, hint: Any, where: str) -> None:
    origin, args = typing.get_origin(hint), typing.get_args(hint)
    wrong = f"{where} is {value!r}"
    if isinstance(hint, ForwardRef):
        _check(value, _resolve(hint.__forward_arg__), where)
    elif origin in (typing.Union, typing.NotRequired):
        _check_union(value, args, where)
    elif origin is Literal:
        _require(value in args, wrong)
    elif origin in (list, dict):
        _require(isinstance(value, origin), wrong)
        for item in value.values() if origin is dict else value:
            _check(item, args[-1], f"{where}[]")
    elif origin is stripe.ListObject:
        check_object(value)
    elif origin is not None:
        # The package's generic class for maps, such as metadata.
        _check(value, dict[str, args[-1]], where)  # type: ignore[valid-type]
    elif hint in (str, int, bool, float, type(None)):
        _require(type(value) is hint, wrong)
    elif hint is not Any:
        _check_fields(value, hint.__annotations__, where)


def _check_fields(value: Any, hints: dict[str, Any], where: str) -> None:
    _require(isinstance(value, dict), f"{where} is {value!r}")
    for name, item in value.items():
        _require(name in hints, f"{where} has no field {name}")
        _check(item, hints[name], f"{where}.{name}")


def _check_union(value: Any, options: tuple[Any, ...], where: str) -> None:
    # An enum also admits `str`, for values of the future.
    is_enum = any(typing.get_origin(it) is Literal and it != Literal[""] for it in options)
    errors = []
    for option in (it for it in options if not (is_enum and it is str)):
        try:
            return _check(value, option, where)
        except MismatchError as error:
            errors.append(error)
    raise errors[0]


def _resolve(annotation: str) -> Any:
    modules = typing, params, stripe, sys.modules["stripe._stripe_object"]
    words = re.findall(r"\w+", annotation)
    names = {word: getattr(it, word) for it in modules for word in words if hasattr(it, word)}
    return eval(annotation, names)


def _require(holds: bool, message: str) -> None:
    if not holds:
        raise MismatchError(message)


def main() -> None:
    records = [json.loads(line) for line in sys.stdin]
    _require(bool(records), "there is no input")
    for record in records:
        if "object" in record:
            check_object(record["object"])
        elif "payload" in record:
            check_event(record["payload"], record["signature"], record["secret"])
        else:
            check_request(record["method"], record["path"], record["params"])
    print(f"{len(records)} records match stripe {stripe.VERSION}")


if __name__ == "__main__":
    main()
