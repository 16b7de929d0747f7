package broker_test

import (
	"encoding/binary"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/policy/sasl"
	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/disk/memfs"
	"github.com/moldau/moldau/net/transport"
)

// recordedDenials holds Kafka's responses, for runs without Kafka. To record them again, run the test of
// the same name in tests/differential with -rewrite.
const recordedDenials = "testdata/kafka-denials.txt"

// tests/differential starts an Apache Kafka with an authorizer, and runs TestAuthorizationMatchesKafka with these flags.
var (
	authzPeer  = flag.String("kafka-authz", "", "host:port of an Apache Kafka broker with the PLAIN users admin and alice, to compare authorization results")
	authzPairs = flag.Int("kafka-authz-pairs", 2000, "number of ACL and request combinations to compare")
)

// secured is one side of the comparison.
type secured struct {
	t     *testing.T
	dial  func() transport.Conn
	admin *client
	// alice is the connection of user alice, or nil if it was closed.
	alice *client
}

func (s *secured) logIn(user string) *client {
	c := &client{t: s.t, conn: s.dial()}
	if code := c.logIn(sasl.NewPlainClient(user, user+"-secret"), sasl.Plain); code != kafka.ErrNone {
		s.t.Fatalf("%s: %s", user, code)
	}
	return c
}

// setACLs replaces the cluster's ACLs.
func (s *secured) setACLs(rules []acl.Rule) {
	s.admin.roundTrip(&kmsg.DeleteACLsRequest{Version: 3, Filters: []kmsg.DeleteACLsRequestFilter{{
		ResourceType: kmsg.ACLResourceTypeAny, ResourcePatternType: kmsg.ACLResourcePatternTypeAny, Operation: kmsg.ACLOperationAny, PermissionType: kmsg.ACLPermissionTypeAny,
	}}})
	create := &kmsg.CreateACLsRequest{Version: 3}
	for _, r := range rules {
		create.Creations = append(create.Creations, kmsg.CreateACLsRequestCreation{
			ResourceType: kmsg.ACLResourceType(r.Resource), ResourceName: r.Name, ResourcePatternType: kmsg.ACLResourcePatternType(r.Pattern),
			Principal: r.Principal, Host: r.Host, Operation: kmsg.ACLOperation(r.Operation), PermissionType: kmsg.ACLPermissionType(r.Permission),
		})
	}
	for _, r := range s.admin.roundTrip(create).(*kmsg.CreateACLsResponse).Results {
		if r.ErrorCode != 0 {
			s.t.Fatalf("an ACL is rejected: %s", kafka.ErrorCode(r.ErrorCode))
		}
	}
	for known := -1; known != len(rules); { // Kafka's broker applies them with a delay
		known = 0
		for _, r := range s.admin.roundTrip(&kmsg.DescribeACLsRequest{Version: 3,
			ResourceType: kmsg.ACLResourceTypeAny, ResourcePatternType: kmsg.ACLResourcePatternTypeAny, Operation: kmsg.ACLOperationAny, PermissionType: kmsg.ACLPermissionTypeAny,
		}).(*kmsg.DescribeACLsResponse).Resources {
			known += len(r.ACLs)
		}
	}
}

// topic creates a topic if necessary and returns its ID.
func (s *secured) topic(name string) kafka.UUID {
	create := &kmsg.CreateTopicsRequest{Version: 7, TimeoutMillis: 10_000, Topics: []kmsg.CreateTopicsRequestTopic{{Topic: name, NumPartitions: 1, ReplicationFactor: 1}}}
	s.admin.roundTrip(create)
	meta := &kmsg.MetadataRequest{Version: 12, Topics: []kmsg.MetadataRequestTopic{{Topic: &name}}}
	for {
		if t := s.admin.roundTrip(meta).(*kmsg.MetadataResponse).Topics[0]; t.ErrorCode == 0 {
			return t.TopicID
		}
	}
}

// denials returns the authorization errors in the response to alice, by field.
func (s *secured) denials(req kmsg.Request) string {
	if s.alice == nil {
		s.alice = s.logIn("alice")
	}
	s.alice.sendOnly(req)
	_ = s.alice.conn.SetReadTimeout(20 * time.Second)
	var size [4]byte
	if _, err := io.ReadFull(s.alice.conn, size[:]); err != nil {
		_ = s.alice.conn.Close()
		s.alice = nil
		return "closed"
	}
	b := make([]byte, binary.BigEndian.Uint32(size[:]))
	if _, err := io.ReadFull(s.alice.conn, b); err != nil {
		s.t.Fatal(err)
	}
	b = b[4:]
	if req.IsFlexible() && req.Key() != 18 {
		b = b[1:]
	}
	resp := req.ResponseKind()
	resp.SetVersion(req.GetVersion())
	if err := resp.ReadFrom(b); err != nil {
		s.t.Fatalf("%T: %v", resp, err)
	}
	a := responseText{topics: map[string]string{}}
	a.flatten("", reflect.ValueOf(resp).Elem())
	denied := slices.DeleteFunc(a.lines, func(line string) bool {
		return !deniedPattern.MatchString(line)
	})
	slices.Sort(denied)
	return strings.Join(denied, ", ")
}

// makeValid fills in the fields that Kafka validates before it checks permissions.
func makeValid(t *testing.T, req kmsg.Request) {
	switch r := req.(type) {
	case *kmsg.ProduceRequest:
		r.TransactionID = nil
		r.Topics[0].Partitions[0].Records = records(t, batch.CodecNone, "v")
	case *kmsg.MetadataRequest:
		if r.Version >= 12 {
			r.Topics[0].Topic = nil // the topic is requested by ID
		} else {
			r.Topics[0].TopicID = kafka.ZeroUUID
		}
	case *kmsg.DeleteTopicsRequest:
		if r.Version >= 6 {
			r.Topics[0].Topic = nil
		}
	case *kmsg.FetchRequest:
		r.ClusterID = nil
	case *kmsg.DescribeACLsRequest:
		r.ResourceType, r.ResourcePatternType, r.Operation, r.PermissionType = kmsg.ACLResourceTypeTopic, kmsg.ACLResourcePatternTypeLiteral, kmsg.ACLOperationRead, kmsg.ACLPermissionTypeAllow
	case *kmsg.CreateACLsRequest:
		c := &r.Creations[0]
		c.ResourceType, c.ResourcePatternType, c.Operation, c.PermissionType = kmsg.ACLResourceTypeTopic, kmsg.ACLResourcePatternTypeLiteral, kmsg.ACLOperationRead, kmsg.ACLPermissionTypeAllow
	case *kmsg.DeleteACLsRequest:
		f := &r.Filters[0]
		f.ResourceType, f.ResourcePatternType, f.Operation, f.PermissionType = kmsg.ACLResourceTypeTopic, kmsg.ACLResourcePatternTypeLiteral, kmsg.ACLOperationRead, kmsg.ACLPermissionTypeAllow
	case *kmsg.DescribeConfigsRequest:
		r.Resources[0].ResourceType = kmsg.ConfigResourceTypeTopic
	case *kmsg.AlterConfigsRequest:
		r.Resources[0].ResourceType = kmsg.ConfigResourceTypeTopic
	case *kmsg.IncrementalAlterConfigsRequest:
		r.Resources[0].ResourceType = kmsg.ConfigResourceTypeTopic
	case *kmsg.AlterUserSCRAMCredentialsRequest:
		r.Deletions = nil
	}
}

// deniedPattern matches authorization error codes and authorized operations.
var deniedPattern = regexp.MustCompile(`ErrorCode: (29|30|31|53|65)$|AuthorizedOperations`)

// notPaired lists the API keys that would change the quorum or block.
var notPaired = []int16{17, 36, 80, 81}

func randomACLs(r *rand.Rand) (rules []acl.Rule) {
	for range r.IntN(7) {
		rule := acl.Rule{
			Resource: pick(r, acl.Topic, acl.Topic, acl.Group, acl.TransactionalID, acl.Cluster), Name: pick(r, "t", "t", "u", "*"), Pattern: acl.Literal,
			Principal: pick(r, "User:alice", "User:alice", "User:*", "User:bob"), Host: "*", Permission: pick(r, acl.Allow, acl.Allow, acl.Allow, acl.Deny),
		}
		if rule.Resource == acl.Cluster {
			rule.Name = acl.ClusterName
		} else if r.IntN(4) == 0 {
			rule.Pattern, rule.Name = acl.Prefixed, "t"
		}
		rule.Operation = pick(r, append(acl.OperationsOf(rule.Resource), acl.All)...)
		if !slices.Contains(rules, rule) {
			rules = append(rules, rule)
		}
	}
	return rules
}

func pick[T any](r *rand.Rand, of ...T) T { return of[r.IntN(len(of))] }

// For any set of ACLs, this node denies alice the same things as Apache Kafka, in the same response
// fields.
func TestAuthorizationMatchesKafka(t *testing.T) {
	n := startNode(t, memfs.New(),
		config.Property{Name: "listeners", Value: "CLIENTS://127.0.0.1:9092,CONTROLLER://127.0.0.1:9093"},
		config.Property{Name: "listener.security.protocol.map", Value: "CLIENTS:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT"},
		config.Property{Name: "sasl.enabled.mechanisms", Value: "PLAIN"},
		config.Property{Name: "sasl.jaas.config", Value: `x required username="admin" password="admin-secret" user_admin="admin-secret" user_alice="alice-secret";`},
		config.Property{Name: "authorizer.class.name", Value: config.StandardAuthorizer}, config.Property{Name: "super.users", Value: "User:admin"},
		config.Property{Name: "offsets.topic.num.partitions", Value: "1"}, config.Property{Name: "transaction.state.log.num.partitions", Value: "1"},
		config.Property{Name: "share.coordinator.state.topic.num.partitions", Value: "1"},
		config.Property{Name: "group.initial.rebalance.delay.ms", Value: "0"},
	)
	defer n.stop()
	ours := &secured{t: t, dial: func() transport.Conn { return n.client().conn }}
	ours.admin = ours.logIn("admin")
	keys := advertised(ours.admin)
	got, want := ours.transcript(keys), kafkasTranscript(t, keys)
	if len(got) != len(want) {
		t.Fatalf("got %d lines, and Kafka has %d: record %s again", len(got), len(want), recordedDenials)
	}
	rules, different := "", 0
	for i, line := range got {
		if strings.HasPrefix(line, "ACLs ") {
			rules = line
		}
		// Kafka closes a connection because of a request's content, not its principal.
		if line != want[i] && !strings.HasSuffix(want[i], " closed") && different < 20 {
			different++
			t.Errorf("%s\nours:    %s\nKafka's: %s", rules, line, want[i])
		}
	}
}

// kafkasTranscript returns the transcript of the Kafka broker that the flags name, or else the recording.
func kafkasTranscript(t *testing.T, keys []kmsg.ApiVersionsResponseApiKey) []string {
	if *authzPeer == "" {
		text, err := os.ReadFile(recordedDenials)
		if err != nil {
			t.Fatal(err)
		}
		return strings.Split(strings.TrimSuffix(string(text), "\n"), "\n")
	}
	s := &secured{t: t, dial: func() transport.Conn { return dialKafka(t, *authzPeer).conn }}
	s.admin = s.logIn("admin")
	lines := s.transcript(keys)
	if *rewrite {
		if err := os.WriteFile(recordedDenials, []byte(strings.Join(lines, "\n")+"\n"), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	return lines
}

// transcript returns one line for each set of ACLs, and one with the denials of each request.
func (s *secured) transcript(keys []kmsg.ApiVersionsResponseApiKey) (lines []string) {
	setACLs := func(rules ...acl.Rule) {
		s.setACLs(rules)
		lines = append(lines, fmt.Sprint("ACLs ", rules))
	}
	send := func(key, version int16) {
		req := kmsg.RequestForKey(key)
		req.SetVersion(version)
		fillNames(reflect.ValueOf(req).Elem(), s.topic("t"))
		adjust(req)
		makeValid(s.t, req)
		lines = append(lines, strings.TrimSpace(fmt.Sprintf("%s v%d %s", kmsg.NameForKey(key), version, s.denials(req))))
	}

	// With a share group that has a member, errors of the group compete with the denials of its topic.
	s.topic("t")
	s.admin.configureGroup("t", "share.assignment.interval.ms=0")
	s.admin.joinShare("t", "t", "t")
	setACLs(acl.Rule{Resource: acl.Group, Name: "t", Pattern: acl.Literal, Principal: "User:alice", Host: "*", Operation: acl.All, Permission: acl.Allow})
	for _, k := range keys {
		if slices.Contains([]int16{8, 9, 47, 77, 90, 91, 92}, k.ApiKey) {
			for v := k.MinVersion; v <= k.MaxVersion; v++ {
				send(k.ApiKey, v)
			}
		}
	}
	s.deleteGroup()

	r := rand.New(rand.NewPCG(28, 12))
	for i := range *authzPairs {
		if i%len(keys) == 0 {
			setACLs(randomACLs(r)...)
		}
		if k := keys[i%len(keys)]; !slices.Contains(notPaired, k.ApiKey) {
			send(k.ApiKey, k.MinVersion+int16(r.IntN(int(k.MaxVersion-k.MinVersion)+1)))
			s.deleteGroup()
		}
	}
	return lines
}

// deleteGroup deletes the group that a request may have created. Otherwise later responses would depend
// on when its member is assigned partitions, and when that member's session expires.
func (s *secured) deleteGroup() {
	s.admin.eventually("the deletion of the group", func() bool {
		resp := s.admin.roundTrip(&kmsg.DeleteGroupsRequest{Version: 2, Groups: []string{"t"}}).(*kmsg.DeleteGroupsResponse)
		code := kafka.ErrorCode(resp.Groups[0].ErrorCode)
		if code == kafka.ErrNonEmptyGroup {
			s.admin.roundTrip(shareBeat("t", "t", -1))
		}
		return code == kafka.ErrNone || code == kafka.ErrGroupIDNotFound
	})
}
