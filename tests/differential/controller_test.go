package differential

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/tests/framework"
	"github.com/moldau/moldau/tests/framework/kafkajvm"
)

func TestControllerListenerMatchesKafka(t *testing.T) {
	kafka, moldau := startBoth(t, framework.Config{})
	t.Run("requests", func(t *testing.T) {
		// The controllers use their own Raft protocol, and so also their own metadata fetches.
		raft := []kmsg.Key{kmsg.Vote, kmsg.BeginQuorumEpoch, kmsg.EndQuorumEpoch, kmsg.UpdateRaftVoter, kmsg.Fetch}
		versions := func(c framework.Cluster) []kmsg.ApiVersionsResponseApiKey {
			req := &kmsg.ApiVersionsRequest{ClientSoftwareName: "test", ClientSoftwareVersion: "1"}
			return request[*kmsg.ApiVersionsResponse](t, c.Controller(), req).ApiKeys
		}
		ours := versions(moldau)
		for _, want := range versions(kafka) {
			covers := func(k kmsg.ApiVersionsResponseApiKey) bool {
				return k.ApiKey == want.ApiKey && k.MinVersion <= want.MinVersion && k.MaxVersion >= want.MaxVersion
			}
			if !slices.ContainsFunc(ours, covers) && !slices.Contains(raft, kmsg.Key(want.ApiKey)) {
				t.Errorf("%s v%d to v%d is missing", kmsg.NameForKey(want.ApiKey), want.MinVersion, want.MaxVersion)
			}
		}
	})
	t.Run("admin client", func(t *testing.T) {
		run := func(c framework.Cluster) string {
			return kafkajvm.Clients(t).Run(t, "", filepath.Join("testdata", "ControllerAdmin.java"), c.Controller())
		}
		got, want := run(moldau), run(kafka)
		if got != want || !strings.Contains(want, "change logger: WARN") {
			t.Errorf("got:\n%s\nKafka:\n%s", got, want)
		}
	})
}
