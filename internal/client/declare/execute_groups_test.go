package declare

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/internal/client/admin"
)

func TestNoGrantWithoutTheDenialOfAGroup(t *testing.T) {
	cluster, err := kfake.NewCluster(kfake.NumBrokers(1))
	if err != nil {
		t.Fatal(err)
	}
	defer cluster.Close()
	cluster.ControlKey(int16(kmsg.CreateACLs), func(req kmsg.Request) (kmsg.Response, error, bool) {
		cluster.KeepControl()
		if principal := req.(*kmsg.CreateACLsRequest).Creations[0].Principal; principal != "Group:temps" {
			t.Errorf("an ACL of %s is created", principal)
		}
		resp := req.ResponseKind().(*kmsg.CreateACLsResponse)
		resp.Results = []kmsg.CreateACLsResponseResult{{ErrorCode: kerr.InvalidRequest.Code}}
		return resp, nil, true
	})
	client, err := kgo.NewClient(kgo.SeedBrokers(cluster.ListenAddrs()...))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	change := func(principal string, p acl.Permission) *Change {
		return &Change{Action: Create, stage: stageACL, op: createACLs{[]acl.Rule{{Principal: principal, Permission: p}}}}
	}
	plan := &Plan{want: &desired{}, Changes: []*Change{change("Group:staff", acl.Allow), change("Group:temps", acl.Deny), change("User:ann", acl.Allow)}}
	if err := Execute(t.Context(), &Target{Admin: admin.NewClient(client, time.Minute)}, plan); len(failures(plan.Changes)) != 3 {
		t.Errorf("got %v, want three failures", err)
	}
}
