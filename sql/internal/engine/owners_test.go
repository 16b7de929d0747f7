package engine

import (
	"encoding/json"
	"errors"
	"testing"

	"github.com/moldau/moldau/internal/service"
	"github.com/moldau/moldau/sql/internal/command"
	"github.com/moldau/moldau/sql/internal/parser"
	"github.com/moldau/moldau/sql/internal/setting"
)

func TestOwnersFollowTheStoredCommands(t *testing.T) {
	const source = "CREATE STREAM a (n INT) WITH (KAFKA_TOPIC='a', FORMAT='JSON');"
	const copied = "CREATE OR REPLACE STREAM b AS SELECT * FROM a;"
	stated := map[string]service.Owner{"CSAS_B_1": {Name: "carol"}}
	st := newState()
	for _, step := range []struct {
		cmd  command.Command
		want string
	}{
		{command.Command{Statement: source, User: "root"}, ""},
		{command.Command{Statement: copied, User: "alice"}, "alice"},
		{command.Command{Statement: "PAUSE ALL;", User: "root"}, "alice"},
		{command.Command{Statement: copied, User: "bob"}, "bob"},
		{command.Command{Statement: copied}, "bob"},
		{command.Command{Statement: "RESUME CSAS_B_1;", User: "root", Owners: stated}, "carol"},
		{command.Command{Statement: "TERMINATE ALL;", User: "root"}, ""},
	} {
		cmd := step.cmd
		cmd.Settings = setting.Values{}
		stmt, err := parser.Parse(cmd.Statement, parser.Options{})
		succeeds(t, cmd.Statement, err)
		c, err := st.plan(cmd.Settings, existingTopics{}, cmd.Rules, Statement{stmt, cmd.Statement})
		succeeds(t, cmd.Statement, err)
		cmd.Facts, err = json.Marshal(c.Facts)
		succeeds(t, cmd.Statement, err)
		st, err = st.after(cmd, "")
		succeeds(t, cmd.Statement, err)
		if got := st.owners["CSAS_B_1"].Name; got != step.want {
			t.Errorf("after %s of %q, the owner is %q, want %q", cmd.Statement, cmd.User, got, step.want)
		}
	}
}

func TestOnlyADecisionReplacesKnownPermissions(t *testing.T) {
	unreachable := errors.New("unreachable")
	for name, c := range map[string]struct {
		known, next *ownerAccess
		want        bool
	}{
		"a first failure":   {nil, &ownerAccess{err: unreachable}, true},
		"newer permissions": {&ownerAccess{read: 1}, &ownerAccess{read: 2}, true},
		"older permissions": {&ownerAccess{read: 2}, &ownerAccess{read: 1}, false},
		"an outage":         {&ownerAccess{read: 1}, &ownerAccess{read: 2, err: unreachable}, false},
		"a denial":          {&ownerAccess{read: 1}, &ownerAccess{read: 2, err: service.ErrPermissionsHidden}, true},
	} {
		if got := c.next.replaces(c.known); got != c.want {
			t.Errorf("%s: got %v", name, got)
		}
	}
}
