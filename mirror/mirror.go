package mirror

import (
	"context"
	"net/http"
	"sync"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/internal/service"
	"github.com/moldau/moldau/mirror/internal/engine"
	"github.com/moldau/moldau/mirror/internal/setting"
)

// Service returns the definition of the service. Its HTTP server has only health checks and metrics,
// because the status is stored in the target cluster.
func Service() service.Definition {
	return service.Definition{
		Name: "mirror", Subcommand: "run", About: "a mirror that copies topics from another cluster and keeps their offsets", Port: 8085,
		Remotes: []string{setting.SourcePrefix}, OnRequest: true, Settings: setting.Table(), Rights: requiredACLs, Run: run,
	}
}

func run(ctx context.Context, h *service.Host) error {
	e, err := engine.New(h)
	if err != nil {
		return err
	}
	ctx, stop := context.WithCancel(ctx)
	var serving sync.WaitGroup
	var failed error
	serving.Go(func() {
		defer stop()
		failed = h.Serve(ctx, http.NotFoundHandler())
	})
	err = e.Run(ctx)
	stop()
	if serving.Wait(); failed != nil {
		return failed
	}
	return err
}

// requiredACLs returns the ACLs for the target. ACLs cannot express the mirror's regular expressions.
func requiredACLs(set *service.Settings) []acl.Rule {
	rules := []acl.Rule{service.Right(acl.Read, acl.Group, "*")}
	for _, op := range []acl.Operation{acl.Create, acl.Read, acl.Write, acl.Alter, acl.AlterConfigs} {
		rules = append(rules, service.Right(op, acl.Topic, "*"))
	}
	if set.Bool("sync.acls") {
		rules = append(rules, service.Right(acl.Alter, acl.Cluster, acl.ClusterName))
	}
	return rules
}
