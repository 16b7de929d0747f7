// Package quorum implements kafka-metadata-quorum, which describes and changes the voters.
package quorum

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/java"
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/options"
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/tool"
	"github.com/moldau/moldau/internal/client/admin/adminclient"
)

// Tool returns kafka-metadata-quorum.
func Tool() tool.Tool {
	return tool.Tool{Name: "kafka-metadata-quorum", Class: "org.apache.kafka.tools.MetadataQuorumCommand", Summary: "Describe the metadata quorum, and add and remove controllers.", Run: run}
}

func parser() options.Parser {
	dryRun := options.Flag("dry-run", "print the change without applying it")
	return options.Parser{
		Argparse:  true,
		Options:   []options.Option{tool.BootstrapServer(), tool.BootstrapController(), tool.CommandConfig()},
		Exclusive: []options.Group{{Names: []string{"bootstrap-server", "bootstrap-controller"}, Required: true}},
		Commands: []options.Parser{
			{Name: "describe", Summary: "Print the state of the quorum.", Options: []options.Option{
				options.Flag("status", "print a summary"),
				options.Flag("replication", "print the progress of each node"),
				options.Flag("human-readable", "with --replication, print ages instead of timestamps"),
			}},
			{Name: "add-controller", Summary: "Add the controller whose configuration file is given with --command-config.", Options: []options.Option{dryRun}},
			{Name: "remove-controller", Summary: "Remove a controller from the voters.", Options: []options.Option{
				options.Int("controller-id", "ID", "node ID of the controller").Alias("i").Required(),
				options.String("controller-directory-id", "ID", "directory ID of the controller").Alias("d").Required(), dryRun,
			}},
		},
	}
}

func run(c *tool.Call) error {
	if err := c.Parse(parser()); err != nil {
		return err
	}
	properties, err := tool.LoadProperties(c.String("command-config"))
	if err != nil {
		return err
	}
	client, err := c.AdminWith(properties)
	switch {
	case err != nil:
		return err
	case c.Command == "add-controller":
		return addController(c, client, properties)
	case c.Command == "remove-controller":
		return removeController(c, client)
	case c.Count("status", "replication") == 2:
		return options.Errorf("Only one of --status or --replication should be specified with describe sub-command")
	case !c.Has("status", "replication"):
		return options.Errorf("One of --status or --replication must be specified with describe sub-command")
	case c.Count("status", "human-readable") == 2:
		return options.Errorf("The option --human-readable is only supported along with --replication")
	}
	q, err := describe(client)
	if err != nil {
		return err
	}
	if c.Has("replication") {
		c.Printf("%s", q.replication(c.Has("human-readable")))
		return nil
	}
	cluster, err := client.Cluster()
	if err == nil {
		c.Printf("%s", q.status(cluster.ID))
	}
	return err
}

type replicaState = kmsg.DescribeQuorumResponseTopicPartitionReplicaState

type quorum struct {
	kmsg.DescribeQuorumResponseTopicPartition
	leader replicaState
	nodes  []kmsg.DescribeQuorumResponseNode
}

func describe(client *adminclient.Client) (q quorum, err error) {
	resp, err := adminclient.Do[*kmsg.DescribeQuorumResponse](client, adminclient.Any(), &kmsg.DescribeQuorumRequest{
		Topics: []kmsg.DescribeQuorumRequestTopic{{Topic: "__cluster_metadata", Partitions: []kmsg.DescribeQuorumRequestTopicPartition{{}}}},
	})
	if err != nil {
		return q, err
	}
	if len(resp.Topics) == 1 && len(resp.Topics[0].Partitions) == 1 {
		q.DescribeQuorumResponseTopicPartition, q.nodes = resp.Topics[0].Partitions[0], resp.Nodes
	}
	i := slices.IndexFunc(q.CurrentVoters, func(v replicaState) bool { return v.ReplicaID == q.LeaderID })
	if i < 0 {
		return q, errors.New("the quorum has no leader among its voters")
	}
	q.leader = q.CurrentVoters[i]
	return q, nil
}

func (q quorum) replication(ages bool) *tool.TabTable {
	timestamp := func(ms int64) string {
		if ages && ms >= 0 {
			return fmt.Sprintf("%d ms ago", time.Since(time.UnixMilli(ms)).Milliseconds())
		}
		return fmt.Sprint(ms)
	}
	table := tool.NewTabTable("NodeId", "DirectoryId", "LogEndOffset", "Lag", "LastFetchTimestamp", "LastCaughtUpTimestamp", "Status")
	add := func(status string, replicas ...replicaState) {
		for _, r := range replicas {
			table.Add(r.ReplicaID, java.UUID(r.ReplicaDirectoryID), r.LogEndOffset, q.leader.LogEndOffset-r.LogEndOffset, timestamp(r.LastFetchTimestamp), timestamp(r.LastCaughtUpTimestamp), status)
		}
	}
	add("Leader", q.leader)
	add("Follower", slices.DeleteFunc(slices.Clone(q.CurrentVoters), func(v replicaState) bool { return v.ReplicaID == q.LeaderID })...)
	add("Observer", q.Observers...)
	return table
}

func (q quorum) status(clusterID string) string {
	slowest := slices.MinFunc(q.CurrentVoters, func(a, b replicaState) int { return cmp.Compare(a.LogEndOffset, b.LogEndOffset) })
	lagMs := int64(-1)
	if slowest.ReplicaID == q.LeaderID {
		lagMs = 0
	} else if q.leader.LastCaughtUpTimestamp >= 0 && slowest.LastCaughtUpTimestamp >= 0 {
		lagMs = q.leader.LastCaughtUpTimestamp - slowest.LastCaughtUpTimestamp
	}
	return fmt.Sprintf(`ClusterId:              %s
LeaderId:               %d
LeaderEpoch:            %d
HighWatermark:          %d
MaxFollowerLag:         %d
MaxFollowerLagTimeMs:   %d
CurrentVoters:          %s
CurrentObservers:       %s
`, clusterID, q.LeaderID, q.LeaderEpoch, q.HighWatermark, q.leader.LogEndOffset-slowest.LogEndOffset, lagMs, q.list(q.CurrentVoters), q.list(q.Observers))
}

// list formats replicas as a JSON array.
func (q quorum) list(replicas []replicaState) string {
	var objects []string
	for _, r := range replicas {
		fields := []string{fmt.Sprintf(`"id": %d`, r.ReplicaID)}
		if r.ReplicaDirectoryID != [16]byte{} {
			fields = append(fields, `"directoryId": "`+java.UUID(r.ReplicaDirectoryID)+`"`)
		}
		var endpoints []string
		for _, node := range q.nodes {
			for _, l := range node.Listeners {
				if node.NodeID == r.ReplicaID {
					endpoints = append(endpoints, `"`+endpoint(l.Name, l.Host, l.Port)+`"`)
				}
			}
		}
		if endpoints != nil {
			fields = append(fields, `"endpoints": `+java.List(endpoints))
		}
		objects = append(objects, "{"+strings.Join(fields, ", ")+"}")
	}
	return java.List(objects)
}

func endpoint(listener, host string, port uint16) string {
	return listener + "://" + net.JoinHostPort(host, fmt.Sprint(port))
}
