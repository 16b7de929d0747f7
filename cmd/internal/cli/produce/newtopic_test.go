package produce

import (
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/cmd/internal/cli/clitest"
	"github.com/moldau/moldau/internal/client/clikit"
)

// produceToNewTopic produces a line to a cluster that ignores the first requests to create the topic.
func produceToNewTopic(t *testing.T, properties map[string]string, ignored int, line string) string {
	t.Helper()
	fake, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.AllowAutoTopicCreation(), kfake.BrokerConfigs(properties))
	if err != nil {
		t.Fatal(err)
	}
	defer fake.Close()
	fake.ControlKey(int16(kmsg.Metadata), func(r kmsg.Request) (kmsg.Response, error, bool) {
		fake.KeepControl()
		req := r.(*kmsg.MetadataRequest)
		if len(req.Topics) > 0 && req.AllowAutoTopicCreation && ignored > 0 {
			ignored--
			req.AllowAutoTopicCreation = false
		}
		return nil, nil, false
	})
	root := func(a *clikit.App) *cobra.Command {
		c := Command(a)
		a.Setup(c)
		return c
	}
	return clitest.Run(root, nil, line, "t", "-b", fake.ListenAddrs()[0])
}

func TestSlowTopicCreation(t *testing.T) {
	t.Parallel()
	got := produceToNewTopic(t, map[string]string{"auto.create.topics.enable": "true"}, 9, "a")
	if got != "stderr: produced 1 record to t\n" {
		t.Error(got)
	}
}

func TestClusterThatCreatesNoTopics(t *testing.T) {
	t.Parallel()
	got := produceToNewTopic(t, map[string]string{"auto.create.topics.enable": "false"}, 9, "a")
	if !strings.Contains(got, "produce to t: UNKNOWN_TOPIC_OR_PARTITION") {
		t.Error(got)
	}
}
