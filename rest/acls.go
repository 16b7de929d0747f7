package rest

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/internal/service"
)

// managedUserPrefix starts the names of the users whose ACLs a node or the chart creates.
const managedUserPrefix = "moldau-rest"

// sharesPermissions reports whether callers get the permissions of the proxy's user without a check of their own ACLs.
// A node and the chart select BASIC unless a method is given.
func sharesPermissions(s *service.Settings) bool {
	anonymous := s.Given("authentication.method") && strings.EqualFold(s.Text("authentication.method"), "NONE")
	passwordFile := s.Text("moldau.http.password.file")+s.Text("authentication.realm") != ""
	return anonymous || passwordFile && !s.Bool("moldau.http.password.acls")
}

// requiredACLs returns the ACLs of the proxy's own user. That user gets access to data only if the proxy
// evaluates the ACLs for callers whom the cluster cannot authenticate.
func requiredACLs(s *service.Settings) []acl.Rule {
	authorizes := strings.EqualFold(s.Text("authentication.method"), "CERTIFICATE") || s.Bool("moldau.http.password.acls") ||
		s.Given("sasl.oauthbearer.expected.issuer") || s.Given("sasl.oauthbearer.jwks.endpoint.url")
	if authorizes && !sharesPermissions(s) {
		return []acl.Rule{
			service.Right(acl.All, acl.Cluster, acl.ClusterName), service.Right(acl.All, acl.Topic, acl.Everything), service.Right(acl.All, acl.Group, acl.Everything),
		}
	}
	return []acl.Rule{service.Right(acl.Describe, acl.Cluster, acl.ClusterName)}
}

// checkOwnACLs returns an error if the ACLs for an earlier authentication method would make all callers
// administrators. A node adds ACLs, but never removes them.
func checkOwnACLs(ctx context.Context, h *service.Host, client *kgo.Client) error {
	user, _ := h.Login()
	if !strings.HasPrefix(user, managedUserPrefix) || !sharesPermissions(h.Settings) {
		return nil
	}
	req := kmsg.NewPtrDescribeACLsRequest()
	req.Principal, req.Operation, req.PermissionType = new(acl.User(user).String()), kmsg.ACLOperationAll, kmsg.ACLPermissionTypeAllow
	req.ResourceType, req.ResourcePatternType = kmsg.ACLResourceTypeCluster, kmsg.ACLResourcePatternTypeLiteral
	resp, err := req.RequestWith(ctx, client)
	if err == nil {
		err = kerr.ErrorForCode(resp.ErrorCode)
	}
	switch {
	case errors.Is(err, kerr.SecurityDisabled), errors.Is(err, kerr.ClusterAuthorizationFailed):
	case err != nil:
		return fmt.Errorf("describe the ACLs of user %s: %w", user, err)
	case len(resp.Resources) > 0:
		return fmt.Errorf("every caller would be an administrator, because user %s has All on the cluster: "+
			"run moldau acl remove --allow %[1]s --operation all --cluster --topic '*' --group '*'", user)
	}
	return nil
}
