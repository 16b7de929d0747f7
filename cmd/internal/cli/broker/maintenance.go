package broker

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/moldau/moldau/cmd/internal/cli/moving"
	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/client/balance"
	"github.com/moldau/moldau/internal/client/balance/moves"
	"github.com/moldau/moldau/internal/client/clikit"
)

func maintenanceCommand(a *clikit.App) *cobra.Command {
	var end bool
	c := &cobra.Command{
		Use: "maintenance ID", Short: "Move all leaderships off a broker, or give them back", Args: cobra.ExactArgs(1),
		Long: `Move a broker's leaderships to other replicas, and make it the last choice in the
replica lists, so that it does not lead after a restart either. No data moves.
With --end, the broker gets its share of the leaderships back.`,
		Example: "  moldau broker maintenance 2\n  moldau broker maintenance 2 --end",
	}
	c.Flags().BoolVar(&end, "end", false, "end the maintenance")
	dryRun := clikit.DryRunFlag(c)
	c.RunE = withBrokers(a, func(ctx context.Context, client *admin.Client, ids []int32) error {
		sample, err := moving.Read(ctx, client)
		if err != nil {
			return err
		}
		cluster, err := sample.Cluster.Mark(ids, func(b *balance.Broker) { b.Demoted = !end })
		if err != nil {
			return err
		}
		if !end {
			if err := checkVisible(ctx, client, cluster, ids); err != nil {
				return err
			}
		}
		plan, stuck := planDemotion(cluster, ids[0])
		if end {
			plan, stuck = planPromotion(cluster, ids[0])
		}
		if *dryRun {
			return cmp.Or(moving.PrintPlan(a, plan), stuck)
		}
		if end && stuck != nil {
			return stuck
		}
		if err := client.SetMaintenance(ctx, ids[0], !end); err != nil {
			return err
		}
		if err := cmp.Or(moving.Execute(a, client, plan, moving.Flags{}), stuck); err != nil {
			return err
		}
		sayf(a, "broker %d is %s", ids[0], map[bool]string{false: "in maintenance", true: "back in normal service"}[end])
		return nil
	})
	return c
}

// leaderships counts the partitions that each broker leads.
func leaderships(c balance.Cluster) map[int32]int {
	counts := map[int32]int{}
	for _, p := range c.Partitions {
		counts[p.Leader]++
	}
	return counts
}

// reorder returns the move that makes first the leader of a partition, and last its last replica.
func reorder(p balance.Partition, first, last int32) moves.Move {
	middle := slices.DeleteFunc(slices.Clone(p.Replicas), func(id int32) bool { return id == first || id == last })
	m := moves.Move{Topic: p.Topic, Partition: p.Partition, From: p.Replicas, To: append([]int32{first}, middle...)}
	if last >= 0 {
		m.To = append(m.To, last)
	}
	return m
}

// planDemotion returns the moves after which a broker neither leads nor is a preferred leader. The
// error names the partitions that it must keep leading.
func planDemotion(c balance.Cluster, id int32) (plan []moves.Move, stuck error) {
	led, kept := leaderships(c), []moves.Key(nil)
	for _, p := range c.Partitions {
		if p.Leader != id && p.Replicas[0] != id {
			continue
		}
		others := slices.DeleteFunc(slices.Clone(p.ISR), func(other int32) bool {
			return slices.ContainsFunc(c.Brokers, func(b balance.Broker) bool { return b.ID == other && (b.Demoted || b.Offline) })
		})
		if len(others) == 0 || p.Fixed {
			kept = append(kept, moves.Key{Topic: p.Topic, Partition: p.Partition})
			continue
		}
		next := p.Leader
		if !slices.Contains(others, next) {
			next = slices.MinFunc(others, func(a, b int32) int { return cmp.Compare(led[a], led[b]) })
			led[next]++
		}
		plan = append(plan, reorder(p, next, id))
	}
	if len(kept) > 0 {
		stuck = fmt.Errorf("broker %d stays the leader or preferred leader of %s, such as %s: no other replica is eligible, or a reassignment is in progress", id, clikit.Count(len(kept), "partition"), kept[0])
	}
	return plan, stuck
}

// planPromotion returns the moves that give a broker its share of the leaderships. It takes them
// from the brokers that lead the most partitions, and from all topics in turn. If the broker is in a
// partition's leader racks and the leader is not, it takes that partition in any case.
func planPromotion(c balance.Cluster, id int32) (plan []moves.Move, stuck error) {
	if slices.ContainsFunc(c.Brokers, func(b balance.Broker) bool { return b.ID == id && b.Offline }) {
		return nil, fmt.Errorf("broker %d is not in service: start it first", id)
	}
	led, share := leaderships(c), 0.0
	var candidates []balance.Partition
	for _, p := range c.Partitions {
		eligible := c.InLeaderRacks(&p)
		if len(eligible) == 0 {
			eligible = p.Replicas
		}
		if !slices.Contains(eligible, id) || p.Fixed {
			continue
		}
		if !slices.Contains(p.ISR, id) {
			return nil, fmt.Errorf("broker %d is not in sync for %s-%d yet: run the command again when it has caught up", id, p.Topic, p.Partition)
		}
		share += 1 / float64(len(eligible))
		switch {
		case p.Leader == id:
		case len(eligible) < len(p.Replicas) && !slices.Contains(eligible, p.Leader):
			led[p.Leader]--
			led[id]++
			plan = append(plan, reorder(p, id, -1))
		default:
			candidates = append(candidates, p)
		}
	}
	taken := map[string]int{} // by topic
	for len(candidates) > 0 && float64(led[id])+0.5 <= share {
		i := 0
		for k, p := range candidates {
			if cmp.Or(cmp.Compare(led[candidates[i].Leader], led[p.Leader]), cmp.Compare(taken[p.Topic], taken[candidates[i].Topic])) < 0 {
				i = k
			}
		}
		p := candidates[i]
		led[p.Leader]--
		led[id]++
		taken[p.Topic]++
		plan, candidates = append(plan, reorder(p, id, -1)), slices.Delete(candidates, i, i+1)
	}
	return plan, nil
}
