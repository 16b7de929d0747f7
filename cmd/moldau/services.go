package main

import (
	"github.com/moldau/moldau/balancer"
	"github.com/moldau/moldau/connect"
	"github.com/moldau/moldau/console"
	"github.com/moldau/moldau/internal/service"
	"github.com/moldau/moldau/mirror"
	"github.com/moldau/moldau/registry"
	"github.com/moldau/moldau/rest"
	"github.com/moldau/moldau/sql"
)

// services returns all services in the binary. The documentation of package
// service explains how to add one.
func services() []service.Definition {
	return []service.Definition{
		registry.Service(),
		connect.Service(),
		console.Service(),
		sql.Service(),
		mirror.Service(),
		balancer.Service(),
		rest.Service(),
	}
}
