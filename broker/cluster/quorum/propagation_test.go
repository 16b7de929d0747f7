package quorum

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/disk/memfs"
)

func createACL(topic string) *kmsg.CreateACLsRequest {
	return &kmsg.CreateACLsRequest{Version: 3, Creations: []kmsg.CreateACLsRequestCreation{{
		ResourceType: kmsg.ACLResourceTypeTopic, ResourceName: topic, ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral,
		Principal: "User:alice", Host: "*", Operation: kmsg.ACLOperationRead, PermissionType: kmsg.ACLPermissionTypeAllow,
	}}}
}

// fetchAs sends a broker's fetch of the metadata log. The broker has the records below offset.
func (n *node) fetchAs(broker int32, offset int64) {
	req := fetchRequest(offset, n.holder.Load().Epoch(), 0)
	req.ReplicaState.ID = broker
	n.call(req)
	synctest.Wait()
}

// TestSecurityChangesWaitForBrokers checks that a change of ACLs or credentials is acknowledged only
// after every unfenced broker has fetched it.
func TestSecurityChangesWaitForBrokers(t *testing.T) {
	for _, req := range []kmsg.Request{
		createACL("new"),
		&kmsg.DeleteACLsRequest{Version: 3, Filters: []kmsg.DeleteACLsRequestFilter{{
			ResourceType: kmsg.ACLResourceTypeAny, ResourcePatternType: kmsg.ACLResourcePatternTypeAny, Operation: kmsg.ACLOperationAny, PermissionType: kmsg.ACLPermissionTypeAny,
		}}},
		&kmsg.AlterUserSCRAMCredentialsRequest{Upsertions: []kmsg.AlterUserSCRAMCredentialsRequestUpsertion{{Name: "alice", Mechanism: 1, Iterations: 4096}}},
	} {
		t.Run(kmsg.NameForKey(req.Key()), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := startCluster(t).nodes[1]
				n.call(createACL("existing"))
				n.serveAs(1)
				n.serveAs(2)
				response := n.send(req)
				synctest.Wait()
				last := n.holder.Load().Offset()
				n.fetchAs(1, last+1)
				n.fetchAs(2, last)
				n.create("orders", 1) // other changes do not wait
				if len(response) != 0 {
					t.Fatal("the change was acknowledged before broker 2 had it")
				}
				n.fetchAs(2, last+1)
				if len(response) != 1 {
					t.Fatal("the change was not acknowledged after all brokers had it")
				}
			})
		})
	}
}

// TestRepeatedSecurityChangeWaitsForBrokers checks that a retry, which writes no record, waits for
// the brokers like the original request.
func TestRepeatedSecurityChangeWaitsForBrokers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := startCluster(t).nodes[1]
		n.serveAs(1)
		n.send(createACL("new"))
		synctest.Wait()
		retry := n.send(createACL("new"))
		if synctest.Wait(); len(retry) != 0 {
			t.Fatal("the retry was acknowledged before the broker had the ACL")
		}
		n.fetchAs(1, n.holder.Load().Offset()+1)
		later := n.send(createACL("new"))
		if synctest.Wait(); len(retry) != 1 || len(later) != 1 {
			t.Fatal("a retry was not acknowledged after the broker had the ACL")
		}
	})
}

// TestFencedBrokerDoesNotDelaySecurityChanges checks that a broker that stops fetching delays the
// response only until its session expires.
func TestFencedBrokerDoesNotDelaySecurityChanges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startCluster(t)
		n := c.nodes[1]
		n.serveAs(2)
		response := n.send(createACL("orders"))
		c.settle()
		if len(response) != 1 || (<-response).(*kmsg.CreateACLsResponse).Results[0].ErrorCode != 0 {
			t.Error("the change was not acknowledged after the broker was fenced")
		}
	})
}

// TestStopFailsUnpropagatedChanges checks that a controller that stops does not acknowledge a change
// that a broker is missing.
func TestStopFailsUnpropagatedChanges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := startCluster(t).nodes[1]
		n.serveAs(2)
		response := n.send(createACL("orders"))
		synctest.Wait()
		if err := n.q.Stop(); err != nil {
			t.Fatal(err)
		}
		if got := kafka.ErrorCode((<-response).(*kmsg.CreateACLsResponse).Results[0].ErrorCode); got != kafka.ErrNotController {
			t.Errorf("got %s, want NOT_CONTROLLER", got.Name())
		}
	})
}

// TestSecurityChangeWaitsForACommittedFence checks that a broker counts until its fencing is committed. If
// the controller fails before that, the broker stays in service without the change.
func TestSecurityChangeWaitsForACommittedFence(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		mem := newFS()
		n := mustStart(t, mem, 1, func(c *Config) { c.StallLimit = time.Hour })
		defer n.q.Kill()
		<-n.q.Elected()
		n.serveAs(2)
		response := n.send(createACL("orders"))
		synctest.Wait()
		resumed := make(chan struct{})
		mem.OnCall(func(c memfs.Call) error {
			if c.Op == memfs.OpWrite && strings.Contains(c.Name, "moldau.raft.") {
				<-resumed
			}
			return nil
		})
		time.Sleep(3 * n.q.cfg.Machine.SessionTimeout) // virtual time
		if len(response) != 0 {
			t.Error("the change was acknowledged before the broker's fencing was committed")
		}
		close(resumed)
		if synctest.Wait(); len(response) != 1 {
			t.Error("the change was not acknowledged after the broker was fenced")
		}
	})
}
