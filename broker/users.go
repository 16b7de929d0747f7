package broker

import (
	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/broker/internal/bootstrap"
)

// InitialUser is a SCRAM credential that kafka-storage format has prepared for a new cluster.
type InitialUser = bootstrap.InitialUser

// ServiceUserName returns the user name of a service that runs alongside a node.
func ServiceUserName(service string, node int32) string {
	return bootstrap.ServiceUserName(service, node)
}

// ServiceUser sets a new random password for a user and creates any missing ACLs from rules, with
// the user as their principal. It is intended for services that run alongside this node. Only the
// caller learns the password. With moldau.services.secret, the password is derived from that secret.
func (b *Broker) ServiceUser(name string, rules []acl.Rule) (password string, err error) {
	if b.underKafka() {
		return "", errAddsUser
	}
	return b.users().CreateService(b.manager.Load().Image, name, rules)
}

func (b *Broker) users() *bootstrap.Users {
	return &bootstrap.Users{
		Settings: b.cfg.Settings, Entropy: b.cfg.Entropy, Events: b.cfg.Events,
		Forward: b.controllers().Forward, Synced: b.synced,
	}
}
