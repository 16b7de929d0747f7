package apachekafka

import (
	"fmt"
	"strings"
)

// Node describes a broker. It has Kafka's defaults, except for the properties that a small cluster requires.
type Node struct {
	ClusterID string // a constant by default
	ID        int
	// Address is the address of the client listener, which is named PLAINTEXT.
	Address string
	// Controllers holds the controller addresses of the nodes 1, 2 and so on. All later nodes are only brokers.
	Controllers []string
	LogDirs     []string
	// Properties have the form name=value, and take precedence.
	Properties []string
}

func (n Node) properties() []string {
	var voters []string
	for i, address := range n.Controllers {
		voters = append(voters, fmt.Sprint(i+1, "@", address))
	}
	roles, listeners := "broker", "PLAINTEXT://"+n.Address
	if n.ID <= len(n.Controllers) {
		roles += ",controller"
		listeners += ",CONTROLLER://" + n.Controllers[n.ID-1]
	}
	replicas := min(3, len(n.Controllers))
	return append([]string{
		"process.roles=" + roles,
		fmt.Sprint("node.id=", n.ID),
		"controller.quorum.voters=" + strings.Join(voters, ","),
		"listeners=" + listeners,
		"controller.listener.names=CONTROLLER",
		"listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT",
		"log.dirs=" + strings.Join(n.LogDirs, ","),
		fmt.Sprint("offsets.topic.replication.factor=", replicas),
		fmt.Sprint("transaction.state.log.replication.factor=", replicas),
		fmt.Sprint("transaction.state.log.min.isr=", min(2, replicas)),
		fmt.Sprint("share.coordinator.state.topic.replication.factor=", replicas),
		fmt.Sprint("share.coordinator.state.topic.min.isr=", min(2, replicas)),
	}, n.Properties...)
}
