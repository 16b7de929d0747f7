package broker

import "github.com/moldau/moldau/broker/partition/coord"

// AddCoordinator makes the node run another kind of coordinator. Call it before Run.
func (b *Broker) AddCoordinator(kind *coord.Kind) { b.kinds = append(b.kinds, kind) }
