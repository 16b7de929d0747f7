package broker_test

import (
	"encoding/base64"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/audit"
	"github.com/moldau/moldau/broker"
	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/policy/sasl"
	"github.com/moldau/moldau/internal/protocol/usergroups"
)

// groupTokens accepts tokens of the form USER/GROUP/GROUP.
func groupTokens() *broker.Security {
	return &broker.Security{TokenWithGroups: func(_, token string) (string, acl.Groups, time.Time, error) {
		names := strings.Split(token, "/")
		groups, err := acl.NewGroups(names[1:]...)
		return names[0], groups, time.Now().Add(time.Hour), err
	}}
}

func groupProperties() []config.Property {
	return []config.Property{
		{Name: "listener.security.protocol.map", Value: "PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT"},
		{Name: "sasl.enabled.mechanisms", Value: "PLAIN,OAUTHBEARER,SCRAM-SHA-256"}, {Name: "sasl.mechanism.inter.broker.protocol", Value: "PLAIN"},
		{Name: "sasl.jaas.config", Value: `x required username="node" password="s" user_node="s";`},
		{Name: "authorizer.class.name", Value: config.StandardAuthorizer}, {Name: "super.users", Value: "User:node;User:ANONYMOUS;Group:admins"},
		{Name: "delegation.token.secret.key", Value: "s"}, {Name: usergroups.ClaimProperty, Value: "groups"},
	}
}

// presentToken authenticates with OAUTHBEARER, and returns the message of a rejection.
func (c *client) presentToken(token string) string {
	c.roundTrip(&kmsg.SASLHandshakeRequest{Version: 1, Mechanism: sasl.OAuthBearer})
	for message := "n,,\x01auth=Bearer " + token + "\x01\x01"; ; message = "\x01" {
		r := c.roundTrip(&kmsg.SASLAuthenticateRequest{Version: 1, SASLAuthBytes: []byte(message)}).(*kmsg.SASLAuthenticateResponse)
		if r.ErrorCode != 0 {
			return *r.ErrorMessage
		}
		if len(r.SASLAuthBytes) == 0 {
			return ""
		}
	}
}

func (c *client) withToken(token string) *client {
	c.t.Helper()
	if rejection := c.presentToken(token); rejection != "" {
		c.t.Fatal(rejection)
	}
	return c
}

func (c *client) createACLOnAllTopics(principal string, permission kmsg.ACLPermissionType) int16 {
	return c.roundTrip(&kmsg.CreateACLsRequest{Version: 3, Creations: []kmsg.CreateACLsRequestCreation{{
		ResourceType: kmsg.ACLResourceTypeTopic, ResourceName: "*", ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral,
		Principal: principal, Host: "*", Operation: kmsg.ACLOperationAll, PermissionType: permission,
	}}}).(*kmsg.CreateACLsResponse).Results[0].ErrorCode
}

// Groups apply on every broker and on the controller, and follow each reauthentication.
func TestUserGroups(t *testing.T) {
	c := newCluster(t)
	var audited atomic.Bool
	c.security = groupTokens()
	c.notice = func(e audit.Entry) {
		if e.Request == "CreateTopics" && !e.Allowed && e.Groups == "ops;temps" {
			audited.Store(true)
		}
	}
	c.voters(groupProperties()...)
	defer c.stopAll()
	admin := c.nodes[1].client().withToken("root/admins")
	if admin.createACLOnAllTopics("Group:ops", kmsg.ACLPermissionTypeAllow) != 0 || admin.createACLOnAllTopics("Group:temps", kmsg.ACLPermissionTypeDeny) != 0 {
		t.Fatal("a member of a group in super.users cannot create ACLs")
	}
	create := &kmsg.CreateTopicsRequest{Version: 5, TimeoutMillis: 10_000, ValidateOnly: true, Topics: []kmsg.CreateTopicsRequestTopic{{Topic: "t", NumPartitions: 1, ReplicationFactor: 1}}}
	describe := &kmsg.MetadataRequest{Version: 12, Topics: []kmsg.MetadataRequestTopic{{Topic: new("t")}}}
	for id, n := range c.nodes {
		alice := n.client()
		for _, token := range []string{"alice/ops", "alice/temps/ops", "alice/ops", "alice"} {
			got := [2]kafka.ErrorCode{
				kafka.ErrorCode(alice.withToken(token).roundTrip(create).(*kmsg.CreateTopicsResponse).Topics[0].ErrorCode),
				kafka.ErrorCode(alice.roundTrip(describe).(*kmsg.MetadataResponse).Topics[0].ErrorCode),
			}
			want := [2]kafka.ErrorCode{kafka.ErrTopicAuthorizationFailed, kafka.ErrTopicAuthorizationFailed}
			if token == "alice/ops" {
				want = [2]kafka.ErrorCode{kafka.ErrNone, kafka.ErrUnknownTopicOrPartition}
			}
			if got != want {
				t.Errorf("%s at node %d: got %v, want %v", token, id, got, want)
			}
		}
	}
	if !audited.Load() {
		t.Error("the audit log does not name the groups of a denied request")
	}

	// A user who has joined a group can only revoke its delegation token.
	alice, request := c.nodes[2].client().withToken("alice"), &kmsg.CreateDelegationTokenRequest{Version: 2, MaxLifetimeMillis: -1}
	own := alice.roundTrip(request).(*kmsg.CreateDelegationTokenResponse)
	expire := func(ms int64) int16 {
		return alice.roundTrip(&kmsg.ExpireDelegationTokenRequest{Version: 2, HMAC: own.HMAC, ExpiryPeriodMillis: ms}).(*kmsg.ExpireDelegationTokenResponse).ErrorCode
	}
	const denied = int16(kafka.ErrDelegationTokenRequestNotAllowed)
	got := [...]int16{
		own.ErrorCode,
		alice.withToken("alice/temps").roundTrip(request).(*kmsg.CreateDelegationTokenResponse).ErrorCode,
		alice.roundTrip(&kmsg.DescribeDelegationTokenRequest{Version: 2}).(*kmsg.DescribeDelegationTokenResponse).ErrorCode,
		alice.roundTrip(&kmsg.RenewDelegationTokenRequest{Version: 2, HMAC: own.HMAC}).(*kmsg.RenewDelegationTokenResponse).ErrorCode,
		expire(1 << 30),
		expire(-1),
		admin.roundTrip(request).(*kmsg.CreateDelegationTokenResponse).ErrorCode,
	}
	if want := [...]int16{0, denied, denied, denied, denied, 0, 0}; got != want {
		t.Errorf("delegation token requests: got %v, want %v", got, want)
	}
}

func TestUserGroupsClaimWithoutEffect(t *testing.T) {
	for want, p := range map[string]config.Property{
		"no listener has OAUTHBEARER":       {Name: "sasl.enabled.mechanisms", Value: "PLAIN"},
		"claim.name requires an authorizer": {Name: "authorizer.class.name"},
		"does not apply to a listener":      {Name: "listener.name.plaintext.plain." + usergroups.ClaimProperty, Value: "groups"},
	} {
		if _, _, err := config.Load(append(groupProperties(), config.Property{Name: "super.users"}, p)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", p.Name, err, want)
		}
	}
}

// An identity provider cannot issue the name of an account that has a password of the cluster.
func TestOwnAccountsRejectTokens(t *testing.T) {
	for _, exclusive := range []bool{true, false} {
		c := newCluster(t)
		c.security = groupTokens()
		c.voters(append(groupProperties(), config.Property{Name: "moldau.password.accounts.exclusive", Value: strconv.FormatBool(exclusive)})...)
		for _, user := range []string{"moldau-registry-1", "alice"} {
			_, err := c.nodes[1].broker.ServiceUser(user, nil)
			if err != nil {
				t.Fatal(err)
			}
		}
		for user, isOwn := range map[string]bool{"node": true, "moldau-registry-1": true, "moldau-fan": false, "alice": false} {
			rejection := c.nodes[1].client().presentToken(user)
			if strings.Contains(rejection, "account of the cluster") != (isOwn && exclusive) {
				t.Errorf("%s with exclusive=%t: %q", user, exclusive, rejection)
			}
		}
		c.stopAll()
	}
}

// logInWithDelegationToken authenticates with SCRAM-SHA-256 and the extension tokenauth.
func (c *client) logInWithDelegationToken(token *kmsg.CreateDelegationTokenResponse) {
	c.t.Helper()
	c.roundTrip(&kmsg.SASLHandshakeRequest{Version: 1, Mechanism: sasl.ScramSHA256})
	auth := scram.Auth{User: token.TokenID, Pass: base64.StdEncoding.EncodeToString(token.HMAC), IsToken: true}
	session, out, err := auth.AsSha256Mechanism().Authenticate(c.t.Context(), "")
	for done := false; err == nil && !done; {
		r := c.roundTrip(&kmsg.SASLAuthenticateRequest{Version: 1, SASLAuthBytes: out}).(*kmsg.SASLAuthenticateResponse)
		done, out, err = session.Challenge(r.SASLAuthBytes)
	}
	if err != nil {
		c.t.Fatal(err)
	}
}

// The denial of a group applies to a delegation token, on brokers and on the controller. A grant does not.
func TestGroupDenialsApplyToDelegationTokens(t *testing.T) {
	c := newCluster(t)
	c.security = groupTokens()
	c.voters(groupProperties()...)
	defer c.stopAll()
	admin := c.nodes[1].client().withToken("root/admins")
	token := c.nodes[1].client().withToken("alice").roundTrip(&kmsg.CreateDelegationTokenRequest{Version: 2, MaxLifetimeMillis: -1}).(*kmsg.CreateDelegationTokenResponse)
	var sessions []*client
	for _, n := range c.nodes {
		session := n.client()
		session.logInWithDelegationToken(token)
		sessions = append(sessions, session)
	}
	create := &kmsg.CreateTopicsRequest{Version: 5, TimeoutMillis: 10_000, ValidateOnly: true, Topics: []kmsg.CreateTopicsRequestTopic{{Topic: "t", NumPartitions: 1, ReplicationFactor: 1}}}
	describe := &kmsg.MetadataRequest{Version: 12, Topics: []kmsg.MetadataRequestTopic{{Topic: new("t")}}}
	for _, step := range []struct {
		principal  string
		permission kmsg.ACLPermissionType
		denied     bool
	}{
		{"Group:*", kmsg.ACLPermissionTypeAllow, true},
		{"User:alice", kmsg.ACLPermissionTypeAllow, false},
		{"Group:temps", kmsg.ACLPermissionTypeDeny, true},
	} {
		admin.createACLOnAllTopics(step.principal, step.permission)
		for _, session := range sessions {
			for _, code := range []int16{
				session.roundTrip(create).(*kmsg.CreateTopicsResponse).Topics[0].ErrorCode,
				session.roundTrip(describe).(*kmsg.MetadataResponse).Topics[0].ErrorCode,
			} {
				if (kafka.ErrorCode(code) == kafka.ErrTopicAuthorizationFailed) != step.denied {
					t.Errorf("after the ACL for %s: got %s", step.principal, kafka.ErrorCode(code))
				}
			}
		}
	}
}
