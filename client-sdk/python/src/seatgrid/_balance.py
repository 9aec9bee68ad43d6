"""Shares a group's shards evenly between its members, by the same rules as the other SDKs.

The members are the consumers that have a lease. One without a lease makes itself known by leasing
the join group on shard 0. Each member derives the same quotas from this list, and leases keep
shards exclusive while their views differ.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from datetime import datetime

from xxhash import xxh3_64_hexdigest

from seatgrid._feed import GroupState, ShardFeed


@dataclass(frozen=True, slots=True)
class Plan:
    claim: list[int]
    release: list[int]
    #: Whether to lease the join group, or to delete it.
    join: bool
    end_join: bool


def join_group(group: str) -> str:
    return f"_join.{xxh3_64_hexdigest(group.encode())}"


def plan(
    feeds: Sequence[ShardFeed], group: str, me: str, owned: Sequence[int], now: datetime
) -> Plan:
    def other_member(state: GroupState | None) -> str | None:
        if state and state.lease_until > now and state.consumer != me:
            return state.consumer
        return None

    owners = {it.shard: other_member(it.groups.get(group)) for it in feeds if it.shard not in owned}
    joining = feeds[0].groups.get(join_group(group))
    newcomer = other_member(joining)
    members = sorted({name for name in (me, newcomer, *owners.values()) if name})
    share, remainder = divmod(len(feeds), len(members))
    quota = max(1, share + (members.index(me) < remainder))
    free = [shard for shard, owner in owners.items() if owner is None]
    claim = free[: max(0, quota - len(owned))]
    wants_to_join = not owned and len(members) <= len(feeds)
    return Plan(
        claim=claim,
        release=sorted(owned)[quota:],
        join=wants_to_join and not claim and newcomer is None,
        end_join=not wants_to_join and joining is not None and newcomer is None,
    )
