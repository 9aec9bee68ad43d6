package seatgrid

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/zeebo/xxh3"

	pb "seatgrid/seatgridpb"
)

// A plan is what one member does to share a group's shards evenly, by the rules of all SDKs.
//
// The members are the consumers that have a lease. One without a lease makes itself known by
// leasing the join group on shard 0. Each member derives the same quotas from this list, and leases
// keep shards exclusive while their views differ.
type plan struct {
	claim, release []uint32
	// join and endJoin say whether to lease the join group, or to delete it.
	join, endJoin bool
}

func joinGroup(group string) string { return fmt.Sprintf("_join.%016x", xxh3.HashString(group)) }

// makePlan takes the feeds in shard order, and the owned shards in ascending order.
func makePlan(feeds []*pb.ShardFeed, group, me string, owned []uint32, now time.Time) plan {
	members := map[string]bool{me: true}
	// lookUp adds the member that leases a shard, unless it is this one.
	lookUp := func(feed *pb.ShardFeed, name string) (exists, isLeased bool) {
		for _, state := range feed.Groups {
			if state.Name == name {
				if isLeased = state.LeaseUntilMs > uint64(now.UnixMilli()) && state.Consumer != me; isLeased {
					members[state.Consumer] = true
				}
				return true, isLeased
			}
		}
		return false, false
	}
	var free []uint32
	for _, feed := range feeds {
		if !slices.Contains(owned, feed.Shard) {
			if _, isLeased := lookUp(feed, group); !isLeased {
				free = append(free, feed.Shard)
			}
		}
	}
	hasJoinGroup, hasNewcomer := lookUp(feeds[0], joinGroup(group))

	quota := len(feeds) / len(members)
	if slices.Index(slices.Sorted(maps.Keys(members)), me) < len(feeds)%len(members) {
		quota++
	}
	quota = max(quota, 1)
	claim := free[:min(len(free), max(0, quota-len(owned)))]
	wantsToJoin := len(owned) == 0 && len(members) <= len(feeds)
	return plan{
		claim:   claim,
		release: owned[min(quota, len(owned)):],
		join:    wantsToJoin && len(claim) == 0 && !hasNewcomer,
		endJoin: !wantsToJoin && hasJoinGroup && !hasNewcomer,
	}
}
