package cluster

import (
	"encoding/json"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/java"
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/options"
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/tool"
	"github.com/moldau/moldau/internal/client/admin/adminclient"
	"github.com/moldau/moldau/internal/java/lang"
)

// LogDirsTool returns kafka-log-dirs.
func LogDirsTool() tool.Tool {
	return tool.Tool{Name: "kafka-log-dirs", Class: "org.apache.kafka.tools.LogDirsCommand", Summary: "Print the sizes of the replicas in each log directory.", Run: runLogDirs}
}

// The output of kafka-log-dirs. The fields have the order in which Kafka prints them.
type (
	brokerDirs struct {
		Broker  int32    `json:"broker"`
		LogDirs []logDir `json:"logDirs"`
	}
	logDir struct {
		Partitions []replicaSize `json:"partitions"`
		Error      *string       `json:"error"`
		LogDir     string        `json:"logDir"`
	}
	replicaSize struct {
		Partition string `json:"partition"`
		Size      int64  `json:"size"`
		OffsetLag int64  `json:"offsetLag"`
		IsFuture  bool   `json:"isFuture"`
	}
)

func runLogDirs(c *tool.Call) error {
	err := c.Parse(options.Parser{Options: []options.Option{
		tool.BootstrapServer(), tool.CommandConfig(),
		options.Flag("describe", "describe log directories"),
		options.String("topic-list", "TOPIC,...", "topics to include; all by default").Split(),
		options.String("broker-list", "ID,...", "brokers to include; all by default").Split(),
	}})
	if err != nil {
		return err
	}
	if err := c.Require("bootstrap-server", "describe"); err != nil {
		return err
	}
	client, err := c.Admin()
	if err != nil {
		return err
	}
	ids, err := selectedBrokers(c, client)
	if err != nil {
		return err
	}
	c.Println("Querying brokers for log directories information")
	var brokers []brokerDirs
	for _, id := range ids {
		dirs, err := describeDirs(client, id, c.Strings("topic-list"))
		if err != nil {
			return err
		}
		brokers = append(brokers, brokerDirs{id, dirs})
	}
	text, err := json.Marshal(brokers)
	c.Printf("Received log directory information from brokers %s\n{\"brokers\":%s,\"version\":1}\n", java.Join(ids, ","), text)
	return err
}

func selectedBrokers(c *tool.Call, client *adminclient.Client) ([]int32, error) {
	cluster, err := client.Cluster()
	if err != nil {
		return nil, err
	}
	if len(c.Strings("broker-list")) == 0 {
		return java.Ints(cluster.IDs()), nil
	}
	ids, err := java.ParseInts(strings.Join(c.Strings("broker-list"), ","), ",")
	if unknown := slices.DeleteFunc(java.Ints(ids), cluster.Has); len(unknown) > 0 {
		return nil, tool.Failf("ERROR: The given brokers do not exist from --broker-list: %s. Current existent brokers: %s", java.Join(unknown, ","), java.Join(java.Ints(cluster.IDs()), ","))
	}
	return java.Ints(ids), err
}

func describeDirs(client *adminclient.Client, broker int32, topics []string) (dirs []logDir, err error) {
	resp, err := adminclient.Send[*kmsg.DescribeLogDirsResponse](client, adminclient.To(broker), &kmsg.DescribeLogDirsRequest{})
	if err != nil {
		return nil, err
	}
	if len(resp.Dirs) == 0 && resp.ErrorCode == 0 { // versions below 3 deny a request in this way
		resp.ErrorCode = kerr.ClusterAuthorizationFailed.Code
	}
	for _, d := range java.Order(resp.Dirs, len(resp.Dirs), func(d kmsg.DescribeLogDirsResponseDir) int32 { return lang.Hash(d.Dir) }) {
		dir := logDir{LogDir: d.Dir, Partitions: []replicaSize{}}
		if d.ErrorCode != 0 {
			dir.Error = kmsg.StringPtr((&adminclient.Error{Code: kerr.TypedErrorForCode(d.ErrorCode)}).Class())
		}
		var partitions []adminclient.Partition
		sizes := map[adminclient.Partition]replicaSize{}
		for _, t := range d.Topics {
			for _, r := range t.Partitions {
				if p := (adminclient.Partition{Topic: t.Topic, Index: r.Partition}); len(topics) == 0 || slices.Contains(topics, t.Topic) {
					partitions, sizes[p] = append(partitions, p), replicaSize{p.String(), r.Size, r.OffsetLag, r.IsFuture}
				}
			}
		}
		for _, p := range java.Partitions(partitions) {
			dir.Partitions = append(dir.Partitions, sizes[p])
		}
		dirs = append(dirs, dir)
	}
	return dirs, adminclient.CodeError(resp.ErrorCode, nil)
}
