package service

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/base/longlock"
	"github.com/moldau/moldau/internal/security/denial"
)

const (
	aclTTL = 2 * time.Second // how long the cluster's ACLs are cached
	idsMax = 100_000         // maximum number of cached topic names
)

// aclCache caches the cluster's ACLs. The service uses them for callers that the cluster cannot
// authenticate: callers with a certificate, or with a token that the service validates. The service
// reads the ACLs with its own credentials and decides as a broker would. super.users and
// allow.everyone.if.no.acl.found are broker settings and not ACLs, so the service has the same
// settings.
type aclCache struct {
	host          *Host
	superUsers    []acl.Principal
	allowIfNoACL  bool
	allowAll      bool                        // the ACLs do not apply
	groupsUnknown bool                        // the callers may have groups that the service does not read
	own           func() (*kgo.Client, error) // uses the service's credentials
	refreshing    longlock.Lock

	mu      sync.Mutex
	current *acl.Authorizer
	until   clock.Mono
	ids     map[[16]byte]string
}

func newACLCache(h *Host) (*aclCache, error) {
	b := &aclCache{host: h, allowIfNoACL: h.Settings.Bool("allow.everyone.if.no.acl.found"), ids: map[[16]byte]string{}}
	b.own = sync.OnceValues(func() (*kgo.Client, error) { return h.Client(kgo.RetryTimeout(callerTimeout), kgo.RequestRetries(2)) })
	for name := range strings.SplitSeq(h.Settings.Text("super.users"), ";") {
		if name = strings.TrimSpace(name); name == "" {
			continue
		}
		who, ok := acl.ParsePrincipal(name)
		if !ok {
			return nil, fmt.Errorf("invalid value %q for setting super.users: must be User:name entries separated by semicolons", name)
		}
		b.superUsers = append(b.superUsers, who)
	}
	return b, nil
}

// rules returns an authorizer for the cluster's ACLs. The ACLs are at most aclTTL old.
func (b *aclCache) rules(ctx context.Context) (*acl.Authorizer, error) {
	if b.allowAll {
		return &acl.Authorizer{AllowUnspoken: true}, nil
	}
	if known, fresh := b.cached(); fresh {
		return known, nil
	}
	b.refreshing.Lock()
	defer b.refreshing.Unlock()
	if known, fresh := b.cached(); fresh { // another goroutine refreshed the cache
		return known, nil
	}
	start := b.host.Clock.Mono()
	list, disabled, err := b.fetch(ctx)
	if err == nil && b.groupsUnknown {
		err = b.checkGroupDenials(ctx, list)
	}
	if err != nil {
		return nil, err
	}
	a := &acl.Authorizer{Rules: acl.Compile(list), SuperUsers: b.superUsers, AllowUnspoken: b.allowIfNoACL}
	if disabled { // the cluster allows everything
		a = &acl.Authorizer{AllowUnspoken: true}
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.current, b.until = a, start.Add(aclTTL)
	return a, nil
}

func (b *aclCache) cached() (known *acl.Authorizer, fresh bool) {
	now := b.host.Clock.Mono()
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.current, b.current != nil && now.Sub(b.until) < 0
}

// fetch reads all ACLs. disabled is true if the cluster has no authorizer.
func (b *aclCache) fetch(ctx context.Context) (list []acl.Rule, disabled bool, err error) {
	client, err := b.own()
	if err != nil {
		return nil, false, err
	}
	req := kmsg.NewPtrDescribeACLsRequest()
	req.ResourceType, req.ResourcePatternType = kmsg.ACLResourceTypeAny, kmsg.ACLResourcePatternTypeAny
	req.Operation, req.PermissionType = kmsg.ACLOperationAny, kmsg.ACLPermissionTypeAny
	resp, err := askAnyBroker(ctx, b.host.Clock, client, req)
	if err == nil {
		err = kerr.ErrorForCode(resp.ErrorCode)
	}
	switch {
	case errors.Is(err, kerr.SecurityDisabled):
		return nil, true, nil
	case errors.Is(err, kerr.ClusterAuthorizationFailed):
		return nil, false, errors.New("cannot read the cluster's ACLs: this service's user needs the Describe permission on the cluster")
	case err != nil:
		return nil, false, permissionsUnknown{err}
	}
	for _, on := range resp.Resources {
		for _, r := range on.ACLs {
			list = append(list, acl.Rule{
				Resource: acl.ResourceType(on.ResourceType), Name: on.ResourceName, Pattern: acl.Pattern(on.ResourcePatternType),
				Principal: r.Principal, Host: r.Host, Operation: acl.Operation(r.Operation), Permission: acl.Permission(r.PermissionType),
			})
		}
	}
	return list, false, nil
}

// topic returns the name of a topic that a request identifies by name or ID. It returns "" for an
// unknown ID.
func (b *aclCache) topic(ctx context.Context, name string, id [16]byte) (string, error) {
	if name != "" || id == [16]byte{} {
		return name, nil
	}
	b.mu.Lock()
	name = b.ids[id]
	b.mu.Unlock()
	if name != "" {
		return name, nil
	}
	client, err := b.own()
	if err != nil {
		return "", err
	}
	req, t := kmsg.NewPtrMetadataRequest(), kmsg.NewMetadataRequestTopic()
	t.TopicID = id
	req.Topics = append(req.Topics, t)
	resp, err := req.RequestWith(ctx, client)
	if err != nil {
		return "", fmt.Errorf("look up a topic name: %w", err)
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.ids) >= idsMax {
		clear(b.ids)
	}
	for _, t := range resp.Topics {
		if t.Topic != nil && t.ErrorCode == 0 {
			b.ids[t.TopicID] = *t.Topic
		}
	}
	return b.ids[id], nil
}

// denied is the error for an operation that the cached ACLs deny.
type denied struct {
	who  acl.Principal
	op   acl.Operation
	on   acl.ResourceType
	name string
}

func (d *denied) Error() string {
	remedy := denial.Permission{User: d.who.Name, Operation: d.op, Resource: d.on, Name: d.name}.Remedy()
	return fmt.Sprintf("%s may not %s %s %s%s", d.who, strings.ToLower(d.op.String()), strings.ToLower(d.on.String()), d.name, remedy)
}

// Explained makes package admin keep the message.
func (*denied) Explained() {}

// Unwrap returns the error that a broker would have returned.
func (d *denied) Unwrap() error {
	return cmp.Or(map[acl.ResourceType]*kerr.Error{
		acl.Topic: kerr.TopicAuthorizationFailed, acl.Group: kerr.GroupAuthorizationFailed, acl.TransactionalID: kerr.TransactionalIDAuthorizationFailed,
	}[d.on], kerr.ClusterAuthorizationFailed)
}
