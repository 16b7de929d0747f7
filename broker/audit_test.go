package broker_test

import (
	"fmt"
	"reflect"
	"slices"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/audit"
	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/policy/sasl"
	"github.com/moldau/moldau/disk/memfs"
	"github.com/moldau/moldau/internal/simhook/tune"
)

// auditLog collects a node's audit entries.
type auditLog struct {
	mu    sync.Mutex
	lines []string
}

func (n *auditLog) add(e audit.Entry) {
	n.mu.Lock()
	defer n.mu.Unlock()
	line := fmt.Sprintf("%s %s %s %s %t", e.Principal, e.Request, e.Resource, e.Name, e.Allowed)
	for _, more := range []string{e.Settings, e.Error} {
		if more != "" {
			line += " " + more
		}
	}
	n.lines = append(n.lines, line)
}

// take returns the entries added since the previous call.
func (n *auditLog) take() []string {
	n.mu.Lock()
	defer n.mu.Unlock()
	defer func() { n.lines = nil }()
	return n.lines
}

// startAudited starts a node that requires authentication. User root has all permissions, and eve
// has none.
func startAudited(t *testing.T) (*node, *auditLog) {
	t.Helper()
	settings, _, err := config.Load([]config.Property{
		{Name: "log.dirs", Value: "data"}, {Name: "listeners", Value: "CLIENTS://127.0.0.1:9092,CONTROLLER://127.0.0.1:9093"},
		{Name: "listener.security.protocol.map", Value: "CLIENTS:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT"}, {Name: "sasl.enabled.mechanisms", Value: "PLAIN"},
		{Name: "sasl.mechanism.inter.broker.protocol", Value: "PLAIN"}, {Name: "sasl.mechanism.controller.protocol", Value: "PLAIN"},
		{Name: "sasl.jaas.config", Value: `x required username="root" password="secret" user_root="secret" user_eve="secret";`},
		{Name: "authorizer.class.name", Value: config.StandardAuthorizer}, {Name: "super.users", Value: "User:root"},
		{Name: "connection.failed.authentication.delay.ms", Value: "0"},
	})
	if err != nil {
		t.Fatal(err)
	}
	notes := &auditLog{}
	n := startSettings(t, memfs.New(), 7, tune.Params{}, settings, notes.add)
	t.Cleanup(n.stop)
	return n, notes
}

func (n *node) as(user, address string) *client {
	n.t.Helper()
	c := n.clientAt(address)
	if code := c.logIn(sasl.NewPlainClient(user, "secret"), sasl.Plain); code != kafka.ErrNone {
		n.t.Fatalf("%s: %s", user, code)
	}
	return c
}

// The audit log records changes, whether the request went to a broker or a controller. A forwarded
// request is recorded only by the broker.
func TestAuditOfChanges(t *testing.T) {
	n, notes := startAudited(t)
	rule := kmsg.CreateACLsRequestCreation{ResourceType: 2, ResourceName: "orders", ResourcePatternType: 3, Principal: "User:alice", Host: "*", Operation: 3, PermissionType: 3}
	user := kmsg.AlterUserSCRAMCredentialsRequestUpsertion{Name: "alice", Mechanism: 2, Iterations: 4096, Salt: salted, SaltedPassword: salted}
	topic := kmsg.CreateTopicsRequestTopic{Topic: "t", NumPartitions: 1, ReplicationFactor: 1}
	for where, address := range map[string]string{"broker": n.broker.Addr(), "controller": n.broker.ControllerAddr()} {
		c := n.as("root", address)
		for _, step := range []struct {
			req  kmsg.Request
			want string
		}{
			{&kmsg.CreateTopicsRequest{Version: 7, TimeoutMillis: 10_000, Topics: []kmsg.CreateTopicsRequestTopic{topic}}, "CreateTopics TOPIC t"},
			{&kmsg.DeleteTopicsRequest{Version: 5, TimeoutMillis: 10_000, TopicNames: []string{"t"}}, "DeleteTopics TOPIC t"},
			{&kmsg.CreateACLsRequest{Version: 3, Creations: []kmsg.CreateACLsRequestCreation{rule}}, `CreateACLs RULE allow User:alice read on topic "orders" from any host`},
			{&kmsg.DeleteACLsRequest{Version: 3, Filters: []kmsg.DeleteACLsRequestFilter{{ResourceType: 1, ResourcePatternType: 1, Operation: 1, PermissionType: 1}}},
				`DeleteACLs RULE allow User:alice read on topic "orders" from any host`},
			{&kmsg.AlterUserSCRAMCredentialsRequest{Upsertions: []kmsg.AlterUserSCRAMCredentialsRequestUpsertion{user}}, "AlterUserSCRAMCredentials USER alice"},
			{quotaRequest("producer_byte_rate", 1000, kmsg.AlterClientQuotasRequestEntryEntity{Type: "user", Name: str("alice")}), "AlterClientQuotas QUOTA user alice"},
		} {
			notes.take()
			resp := c.roundTrip(step.req)
			if codes := errorCodes(reflect.ValueOf(resp).Elem()); len(codes) > 0 {
				t.Fatalf("%s: %T: %v", where, step.req, codes)
			}
			if got := notes.take(); !slices.Equal(got, []string{"User:root " + step.want + " true"}) {
				t.Errorf("%s: got %q, want %s", where, got, step.want)
			}
		}
	}
	forwarding := n.as("root", n.broker.ControllerAddr())
	forwarding.id = kafka.BrokerClientID
	notes.take()
	inner := kmsg.NewRequestFormatter(kmsg.FormatterClientID("c")).AppendRequest(nil, &kmsg.CreateACLsRequest{Version: 3, Creations: []kmsg.CreateACLsRequestCreation{rule}}, 7)[4:]
	forwarding.roundTrip(&kmsg.EnvelopeRequest{RequestData: inner, RequestPrincipal: []byte{0, 0, 5, 'U', 's', 'e', 'r', 5, 'r', 'o', 'o', 't', 0, 0}, ClientHostAddress: []byte{127, 0, 0, 1}})
	if got := notes.take(); len(got) > 0 {
		t.Errorf("noted twice: %q", got)
	}
}

// The audit log records every denied request, and every failed authentication with the user name
// that was tried.
func TestAuditOfDenials(t *testing.T) {
	n, notes := startAudited(t)
	id := n.as("root", n.broker.Addr()).createTopic("t", 1)
	eve := n.as("eve", n.broker.Addr())
	versions := eve.roundTrip(&kmsg.ApiVersionsRequest{Version: 4, ClientSoftwareName: "a", ClientSoftwareVersion: "1"}).(*kmsg.ApiVersionsResponse)
	for _, k := range versions.ApiKeys {
		for _, v := range []int16{k.MinVersion, k.MaxVersion} {
			// These need no permission, or concern delegation tokens, which this node has not enabled.
			if k.ApiKey == 0 && v < 3 || slices.Contains([]int16{17, 18, 36, 38, 39, 40, 41, 71, 72}, k.ApiKey) {
				continue
			}
			req := kmsg.RequestForKey(k.ApiKey)
			req.SetVersion(v)
			fillNames(reflect.ValueOf(req).Elem(), id)
			adjust(req)
			notes.take()
			resp := eve.roundTrip(req)
			codes, got := errorCodes(reflect.ValueOf(resp).Elem()), notes.take()
			if denied := "User:eve " + kmsg.NameForKey(k.ApiKey) + " "; len(codes) > 0 && (len(got) == 0 || len(got[0]) < len(denied) || got[0][:len(denied)] != denied) {
				t.Errorf("%s v%d: %v, noted %q", kmsg.NameForKey(k.ApiKey), v, codes, got)
			}
		}
	}
	for user, named := range map[string]string{"eve": "eve", "a secret typed as the name": ""} {
		notes.take()
		n.client().logIn(sasl.NewPlainClient(user, "wrong"), sasl.Plain)
		if got := notes.take(); !slices.Equal(got, []string{"User:ANONYMOUS SaslAuthenticate USER " + named + " false"}) {
			t.Errorf("noted %q", got)
		}
	}
}

// An authorized request that fails is recorded with its error, and a configuration change with its
// property names. Read-only requests are not recorded.
func TestAuditOfFailures(t *testing.T) {
	n, notes := startAudited(t)
	c := n.as("root", n.broker.Addr())
	c.createTopic("t", 1)
	topics := func(names ...string) (out []kmsg.CreateTopicsRequestTopic) {
		for _, name := range names {
			out = append(out, kmsg.CreateTopicsRequestTopic{Topic: name, NumPartitions: 1, ReplicationFactor: 1})
		}
		return out
	}
	retention := func(ms string, only bool) kmsg.Request {
		return &kmsg.IncrementalAlterConfigsRequest{Version: 1, ValidateOnly: only, Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
			ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: "t", Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: "retention.ms", Value: &ms}},
		}}}
	}
	for _, step := range []struct {
		req  kmsg.Request
		want []string
	}{
		{&kmsg.CreateTopicsRequest{Version: 7, TimeoutMillis: 10_000, Topics: topics("t", "new")}, []string{"CreateTopics TOPIC t true TOPIC_ALREADY_EXISTS", "CreateTopics TOPIC new true"}},
		{&kmsg.CreateTopicsRequest{Version: 7, TimeoutMillis: 10_000, ValidateOnly: true, Topics: topics("other")}, nil},
		{&kmsg.AlterUserSCRAMCredentialsRequest{Deletions: []kmsg.AlterUserSCRAMCredentialsRequestDeletion{{Name: "ghost", Mechanism: 2}}}, []string{"AlterUserSCRAMCredentials USER ghost true RESOURCE_NOT_FOUND"}},
		{quotaRequest("connection_creation_rate", 10, kmsg.AlterClientQuotasRequestEntryEntity{Type: "ip", Name: str("300.1.1.1")}), []string{"AlterClientQuotas QUOTA ip 300.1.1.1 true INVALID_REQUEST"}},
		{retention("-7", false), []string{"IncrementalAlterConfigs TOPIC t true retention.ms INVALID_CONFIG"}},
		{retention("7000", false), []string{"IncrementalAlterConfigs TOPIC t true retention.ms"}},
		{retention("8000", true), nil},
	} {
		notes.take()
		c.roundTrip(step.req)
		got := notes.take()
		for i := range step.want {
			step.want[i] = "User:root " + step.want[i]
		}
		if !slices.Equal(got, step.want) {
			t.Errorf("%T: got %q, want %q", step.req, got, step.want)
		}
	}
}
