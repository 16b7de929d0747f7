package assign

import (
	"fmt"
	"reflect"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/moldau/moldau/broker/coordinator/group/internal/modern"
	"github.com/moldau/moldau/broker/kafka"
)

// sameSubscription returns a group whose members all subscribe to topics with the given sizes.
func sameSubscription(members int, partitions ...int) *Group {
	g := &Group{Members: make([]Member, members)}
	var all []int
	for t, n := range partitions {
		g.Topics, all = append(g.Topics, Topic{ID: kafka.UUID{byte(t + 1), byte((t + 1) >> 8)}, Partitions: n}), append(all, t)
	}
	for i := range g.Members {
		g.Members[i].Topics = all
	}
	return g
}

// adopt makes a result the members' previous assignment.
func adopt(g *Group, result []modern.Assignment) {
	for i := range g.Members {
		g.Members[i].Previous = result[i]
	}
}

func drawGroup(t *rapid.T) *Group {
	g := sameSubscription(rapid.IntRange(1, 8).Draw(t, "members"), rapid.SliceOfN(rapid.IntRange(1, 12), 1, 4).Draw(t, "topics")...)
	rack := rapid.SampledFrom([]string{"", "a", "b", "c"})
	for i := range g.Topics {
		for range g.Topics[i].Partitions {
			g.Topics[i].Racks = append(g.Topics[i].Racks, []string{rack.Draw(t, "replica")})
		}
	}
	for i := range g.Members {
		mb := &g.Members[i]
		mb.Rack = rack.Draw(t, "rack")
		mb.Topics = slices.DeleteFunc(slices.Clone(mb.Topics), func(int) bool { return rapid.IntRange(0, 3).Draw(t, "skips") == 0 })
		for _, n := range rapid.SliceOfN(rapid.IntRange(0, 79), 0, 20).Draw(t, "previous") { // with invalid and shared partitions
			mb.Previous = append(mb.Previous, modern.Partition{Topic: kafka.UUID{byte(n / 16)}, Index: int32(n%16 - 1)})
		}
	}
	return g
}

// Both assignors give each partition to exactly one subscriber, and the uniform assignor balances.
func TestEveryPartitionHasOneSubscriber(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		g, name := drawGroup(t), rapid.SampledFrom([]string{NameUniform, NameRange}).Draw(t, "assignor")
		result := Run(name, g)
		total, want := 0, 0
		for _, a := range result {
			total += len(a)
		}
		for ti, topic := range g.Topics {
			subscribes := func(mb Member) bool { return slices.Contains(mb.Topics, ti) }
			if !slices.ContainsFunc(g.Members, subscribes) {
				continue
			}
			for p := range int32(topic.Partitions) {
				want++
				owner := slices.IndexFunc(result, func(a modern.Assignment) bool { return a.Contains(modern.Partition{Topic: topic.ID, Index: p}) })
				if owner < 0 || !subscribes(g.Members[owner]) {
					t.Fatalf("partition %d of topic %d belongs to member %d", p, ti, owner)
				}
				for i, mb := range g.Members {
					if name == NameUniform && subscribes(mb) && len(result[i])+2 <= len(result[owner]) {
						t.Fatalf("member %d has %d partitions, and member %d only %d", owner, len(result[owner]), i, len(result[i]))
					}
				}
			}
		}
		if total != want {
			t.Fatalf("%d partitions are assigned, want %d", total, want)
		}
	})
}

// If one member joins or leaves, only that member's partitions move.
func TestUniformIsSticky(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		g := sameSubscription(rapid.IntRange(2, 12).Draw(t, "members"), rapid.SliceOfN(rapid.IntRange(1, 40), 1, 4).Draw(t, "topics")...)
		adopt(g, uniform(g))
		joins := rapid.Bool().Draw(t, "joins")
		if g.Members = append(g.Members, Member{Topics: g.Members[0].Topics}); !joins {
			g.Members = g.Members[1 : len(g.Members)-1]
		}
		for i, now := range uniform(g) {
			small, large := g.Members[i].Previous, now
			if joins && i < len(g.Members)-1 {
				small, large = large, small
			}
			if !small.Filter(large.Contains).Equal(small) {
				t.Fatalf("member %d went from %v to %v", i, g.Members[i].Previous, now)
			}
		}
	})
}

// With equally many members and partitions in each rack, every partition is consumed locally, even if
// the previous assignment ignored the racks. The result is stable.
func TestUniformPrefersLocalReplicas(t *testing.T) {
	for _, replicas := range []int{1, 2} {
		g := sameSubscription(6, 30, 12)
		adopt(g, ranges(g))
		for i := range g.Members {
			g.Members[i].Rack = fmt.Sprint(i % 3)
		}
		for i := range g.Topics {
			for p := range g.Topics[i].Partitions {
				g.Topics[i].Racks = append(g.Topics[i].Racks, []string{fmt.Sprint(p % 3), fmt.Sprint((p + 1) % 3)}[:replicas])
			}
		}
		result := uniform(g)
		for i, a := range result {
			local := a.Filter(func(p modern.Partition) bool {
				return slices.Contains(g.Topics[p.Topic[0]-1].Racks[p.Index], g.Members[i].Rack)
			})
			if len(a) != 7 || len(local) != 7 {
				t.Errorf("%d replicas: member %d has %d partitions, %d of them local; want 7", replicas, i, len(a), len(local))
			}
		}
		if adopt(g, result); !reflect.DeepEqual(uniform(g), result) {
			t.Errorf("%d replicas: a second run moved partitions", replicas)
		}
	}
}

func TestRangeCopartitionsAndPutsStaticMembersFirst(t *testing.T) {
	g := sameSubscription(3, 4, 4)
	g.Members[1].InstanceID, g.Members[2].InstanceID = "z", "a"
	for i, a := range ranges(g) {
		want := [][]int32{{3}, {2}, {0, 1}}[i]
		if topics := a.Topics(); len(topics) != 2 || !slices.Equal(topics[0].Partitions, want) || !slices.Equal(topics[1].Partitions, want) {
			t.Errorf("member %d has %v, want %v of both topics", i, topics, want)
		}
	}
}

func BenchmarkUniform(b *testing.B) {
	g := sameSubscription(10_000, slices.Repeat([]int{1000}, 100)...)
	adopt(g, uniform(g))
	g.Members = g.Members[1:]
	for b.Loop() {
		uniform(g)
	}
}
