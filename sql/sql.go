package sql

import (
	"context"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/internal/service"
	"github.com/moldau/moldau/sql/internal/command"
	"github.com/moldau/moldau/sql/internal/engine"
	"github.com/moldau/moldau/sql/internal/pgwire"
	"github.com/moldau/moldau/sql/internal/rest"
	"github.com/moldau/moldau/sql/internal/setting"
)

// heapHeadroom is the value of service.Definition.HeapHeadroom.
const heapHeadroom = 128 << 20

// Service returns the definition of the service.
func Service() service.Definition {
	return service.Definition{
		Name: "sql", Subcommand: "server", About: "a streaming SQL server that is compatible with ksqlDB", Port: 8088, GroupSetting: setting.ServiceID,
		Prefix: "ksql.streams.", OptionsVariable: "KSQL_OPTS", Settings: setting.Table(), Streaming: true, HeapHeadroom: heapHeadroom, Rights: requiredACLs, Run: run,
	}
}

func run(ctx context.Context, h *service.Host) error {
	e, err := engine.New(h, rest.Peers{Client: h.Peers()})
	if err != nil {
		return err
	}
	return e.Run(ctx, func(ctx context.Context) error {
		postgres, err := pgwire.Listen(h, e)
		if err != nil {
			return err
		}
		defer postgres.Start(ctx)()
		h.Ready()
		return h.Serve(ctx, rest.Handler(e, h.Clock, postgres.Address()))
	})
}

// requiredACLs returns the ACLs for the service's own topics, groups and transactional IDs. Queries
// run as the service's user, after the ACLs of their caller have been checked. That user may therefore
// read and write all topics, unless the settings exempt callers from the ACLs.
func requiredACLs(set *service.Settings) (rules []acl.Rule) {
	for _, on := range []acl.ResourceType{acl.Topic, acl.Group, acl.TransactionalID} {
		own := service.Right(acl.All, on, engine.Prefix(set.Text(setting.ServiceID)))
		own.Pattern = acl.Prefixed
		rules = append(rules, own)
	}
	rules = append(rules, service.Right(acl.All, acl.Topic, engine.LogTopic(setting.Of(set))))
	anonymous := set.Given("authentication.method") && strings.EqualFold(set.Text("authentication.method"), "NONE")
	passwordFile := slices.ContainsFunc([]string{"moldau.http.password.file", "authentication.realm"}, set.Given)
	if anonymous || passwordFile && !set.Bool("moldau.http.password.acls") {
		return rules
	}
	for _, op := range []acl.Operation{acl.Read, acl.Write, acl.DescribeConfigs} {
		rules = append(rules, service.Right(op, acl.Topic, "*"))
	}
	for _, op := range []acl.Operation{acl.Describe, acl.DescribeConfigs} { // show the access of the queries' owners
		rules = append(rules, service.Right(op, acl.Cluster, acl.ClusterName))
	}
	return rules
}

// Import reads the command topic of a ksqlDB cluster, and returns a script that recreates its streams,
// tables, types and running queries. It writes nothing. dial creates a client with the given options.
func Import(ctx context.Context, dial func(context.Context, ...kgo.Opt) (*kgo.Client, error), ksqlServiceID string) (string, error) {
	client, err := dial(ctx, kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.KeepControlRecords())
	if err != nil {
		return "", err
	}
	defer client.Close()
	return command.Import(ctx, client, ksqlServiceID)
}
