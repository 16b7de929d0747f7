package balancer

import (
	"context"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/balancer/internal/engine"
	"github.com/moldau/moldau/balancer/internal/rest"
	"github.com/moldau/moldau/internal/service"
)

// Service returns the definition of the service.
func Service() service.Definition {
	return service.Definition{
		Name: "balancer", About: "a cluster balancer that is compatible with Cruise Control", Port: 9090,
		OnRequest: true, Yields: true, Settings: engine.Settings(), Rights: requiredACLs, Run: run,
	}
}

func run(ctx context.Context, h *service.Host) error {
	e, err := engine.New(h)
	if err != nil {
		return err
	}
	return e.Run(ctx, func(ctx context.Context) error {
		h.Ready()
		return h.Serve(ctx, rest.Handler(e))
	})
}

// requiredACLs returns the ACLs to read the load, reassign partitions, set throttles and keep the
// state. The service reads the records of no other topic.
func requiredACLs(*service.Settings) []acl.Rule {
	return []acl.Rule{
		service.Right(acl.Alter, acl.Cluster, acl.ClusterName), service.Right(acl.AlterConfigs, acl.Cluster, acl.ClusterName),
		service.Right(acl.Describe, acl.Topic, acl.Everything), service.Right(acl.AlterConfigs, acl.Topic, acl.Everything),
		service.Right(acl.Describe, acl.Group, acl.Everything),
		service.Right(acl.All, acl.Topic, engine.Name), service.Right(acl.Read, acl.Group, engine.Name),
	}
}
