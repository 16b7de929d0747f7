package broker

import (
	"context"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/moldau/moldau/cmd/internal/cli/moving"
	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/client/clikit"
)

func decommissionCommand(a *clikit.App) *cobra.Command {
	d := drain{a: a}
	c := &cobra.Command{
		Use: "decommission ID...", Short: "Drain brokers and remove them from the cluster", Args: cobra.MinimumNArgs(1),
		Long: `Drain brokers, remove them from the metadata quorum, wait until you stop them, and
unregister them. If the command is interrupted, run it again to continue.

A node that is only a controller is removed from the metadata quorum and unregistered.
If it is still running, it registers again: stop it, and run the command again.`,
		Example: "  moldau broker decommission 4 5 --throttle 50MB",
	}
	d.register(c)
	c.RunE = withBrokers(a, func(ctx context.Context, client *admin.Client, ids []int32) error {
		d.client = client
		controllers, err := d.onlyControllers(ctx, ids)
		if err != nil {
			return err
		}
		d.ids = slices.DeleteFunc(ids, func(id int32) bool { return slices.Contains(controllers, id) })
		if len(d.ids) > 0 {
			if err := d.run(ctx); err != nil {
				return clikit.Hint(err, errCannotDrain, "add a broker first, or if the broker is lost, "+
					"abandon its replicas with: moldau kafka-cluster unregister --bootstrap-server ADDRESS --id ID"+
					" (add --command-config FILE on a secured cluster)")
			}
		}
		if *d.dryRun {
			return forEach(ctx, controllers, d.describeController)
		}
		if err := forEach(ctx, controllers, d.leaveQuorum, d.releaseController); err != nil {
			return err
		}
		return forEach(ctx, d.ids, d.leaveQuorum, d.announce, d.unregister)
	})
	return c
}

// forEach runs each step for all nodes before the next step.
func forEach(ctx context.Context, ids []int32, steps ...func(context.Context, int32) error) error {
	for _, step := range steps {
		for _, id := range ids {
			if err := step(ctx, id); err != nil {
				return err
			}
		}
	}
	return nil
}

// onlyControllers returns the nodes among ids that are voters or observers, and not brokers. A stopped
// controller is neither, and shows only by having a registration to remove.
func (d *drain) onlyControllers(ctx context.Context, ids []int32) ([]int32, error) {
	ctx, cancel := d.client.Bound(ctx)
	defer cancel()
	brokers, err := d.client.Brokers(ctx)
	if err != nil {
		return nil, err
	}
	_, partitions, err := d.client.Placement(ctx)
	if err != nil {
		return nil, err
	}
	others := slices.DeleteFunc(slices.Clone(ids), func(id int32) bool {
		for _, p := range partitions { // Kafka before 4.0 does not list fenced brokers
			if slices.Contains(p.Replicas, id) {
				return true
			}
		}
		return slices.ContainsFunc(brokers, func(b admin.Broker) bool { return b.ID == id })
	})
	if len(others) == 0 {
		return nil, nil
	}
	quorum, err := d.awaitQuorum(ctx)
	if err != nil {
		return nil, err
	}
	members := slices.Concat(quorum.Voters, quorum.Observers)
	var controllers []int32
	for _, id := range others {
		found := slices.ContainsFunc(members, func(r admin.QuorumReplica) bool { return r.ReplicaID == id })
		if !found && !*d.dryRun {
			found, err = d.client.ForgetController(ctx, id)
			if err != nil {
				return nil, err
			}
		}
		if found {
			controllers = append(controllers, id)
		}
	}
	return controllers, nil
}

func (d *drain) describeController(_ context.Context, id int32) error {
	sayf(d.a, "node %d is not a broker; it would only leave the metadata quorum", id)
	return nil
}

func (d *drain) releaseController(ctx context.Context, id int32) error {
	ctx, cancel := d.client.Bound(ctx)
	defer cancel()
	registered, err := d.client.ForgetController(ctx, id)
	if err != nil {
		return err
	}
	sayf(d.a, "node %d is not a broker and does not vote; you can stop it", id)
	if registered {
		moving.Notef(d.a, "unregistered controller %d; if it is still running, run the command again after you have stopped it", id)
	}
	return nil
}

// awaitQuorum describes the quorum. While the quorum elects a new leader, it waits.
func (d *drain) awaitQuorum(ctx context.Context) (*admin.Quorum, error) {
	quorum, err := d.client.DescribeQuorum(ctx)
	for err == admin.ErrNoQuorum && pause(ctx) {
		quorum, err = d.client.DescribeQuorum(ctx)
	}
	return quorum, err
}

// leaveQuorum removes a node from the voters.
func (d *drain) leaveQuorum(ctx context.Context, id int32) error {
	ctx, cancel := d.client.Bound(ctx)
	defer cancel()
	quorum, err := d.awaitQuorum(ctx)
	if err != nil || !slices.Contains(quorum.VoterIDs(), id) {
		return err
	}
	if _, err := d.client.RemoveVoter(ctx, id); err != nil {
		return fmt.Errorf("cannot remove node %d from the metadata quorum: %w", id, err)
	}
	sayf(d.a, "removed node %d from the metadata quorum", id)
	return nil
}

// announce asks the user to stop a broker that is running.
func (d *drain) announce(ctx context.Context, id int32) error {
	inService, _, err := d.client.Placement(ctx)
	if err != nil || slices.Contains(inService, id) {
		moving.Notef(d.a, "stop node %d now; waiting for it to leave", id)
	}
	return nil
}

// unregister waits until a broker has stopped, because a running broker would register again.
func (d *drain) unregister(ctx context.Context, id int32) error {
	for {
		inService, partitions, err := d.client.Placement(ctx)
		for key, p := range partitions {
			if slices.Contains(p.Replicas, id) {
				return fmt.Errorf("broker %d has received a replica of %s: run the command again", id, key)
			}
		}
		if err == nil && !slices.Contains(inService, id) {
			break
		}
		if !pause(ctx) {
			return fmt.Errorf("interrupted: stop node %d, and run the command again", id)
		}
	}
	if err := d.client.Cordon(ctx, id, nil); err != nil {
		moving.Notef(d.a, "warning: ID %d stays cordoned; if you reuse it, run \"moldau broker drain %d --undo\"", id, id)
	}
	ctx, cancel := d.client.Bound(ctx)
	defer cancel()
	if _, err := d.client.ForgetController(ctx, id); err != nil { // first, because another attempt needs the broker
		return err
	}
	if err := d.client.UnregisterBroker(ctx, id); err != nil {
		return fmt.Errorf("cannot unregister broker %d: %w", id, err)
	}
	sayf(d.a, "decommissioned broker %d", id)
	return nil
}
