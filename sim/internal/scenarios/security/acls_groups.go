package security

import (
	"context"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
)

// grouped is the topic that the ACLs of user groups refer to. It differs from ruled, because the denial
// of any group also applies to the delegation tokens of later rounds.
const grouped = "grouped"

// groupRound gives one new user group access to a topic, and denies it to another. On every node, the
// grant must admit a member, and the denial must override the grant that the user has.
func (r *aclChanger) groupRound(ctx context.Context, admin *kadm.Client, user string) {
	staff, temps := "staff-"+user, "temps-"+user
	rules := kadm.NewACLs().Topics(grouped).ResourcePatternType(kadm.ACLPatternLiteral).Operations(kadm.OpDescribe)
	r.allow(ctx, admin, rules.Allow("Group:"+staff, "User:"+user).AllowHosts("*").Deny("Group:"+temps).DenyHosts("*"))
	r.holdsFor(ctx, "a member of "+staff, oauth.Auth{Token: "guest/" + staff}.AsMechanism(), grouped, "allowed")
	r.holdsFor(ctx, "a member of "+temps, oauth.Auth{Token: user + "/" + staff + "/" + temps}.AsMechanism(), grouped, "denied")
}
