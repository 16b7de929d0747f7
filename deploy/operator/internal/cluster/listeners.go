package cluster

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/moldau/moldau/deploy/operator/internal/api"
	"github.com/moldau/moldau/deploy/operator/internal/decide"
	"github.com/moldau/moldau/deploy/operator/internal/pki"
	"github.com/moldau/moldau/deploy/operator/internal/render"
)

// waitingForAddress is a reason of the Ready condition.
const waitingForAddress = "WaitingForAddress"

// exposure holds the known addresses of a listener, by node ID or render.AnyBroker.
type exposure map[int32]render.Address

// syncListeners creates the Services and the TLS files of the additional listeners, and sets
// p.addresses. It returns an error only if it cannot tell which listeners a new pod must have.
func (p *pass) syncListeners(ctx context.Context) error {
	secret, err := p.secret(ctx, p.ListenerSecret())
	if len(p.Spec.Listeners) == 0 && (errors.Is(err, errForeign) || err == nil && secret.UID == "") {
		p.status.Listeners = nil
		return nil
	}
	if err != nil {
		return err
	}
	files := map[string][]byte{}
	for key, content := range secret.Data { // a container of a pod that the roll has not reached can restart
		for _, pod := range p.pods {
			if render.ReadsFile(pod, key) {
				files[key] = content
			}
		}
	}
	var statuses []api.ListenerStatus
	for _, l := range p.Spec.Listeners {
		addresses, err := p.expose(ctx, l)
		if err != nil {
			return err
		}
		resolved, err := p.resolve(ctx, addresses)
		if err != nil {
			return err
		}
		statuses = append(statuses, api.ListenerStatus{Name: l.Name, BootstrapServers: bootstrapServers(addresses[render.AnyBroker], resolved)})
		if p.syncListenerFiles(ctx, l, resolved, secret.Data, files) {
			p.addresses[l.Name] = covered(addresses, l, files[render.KeyPairFile(l)])
		}
	}
	if err := p.store(ctx, secret, files); err != nil {
		return err
	}
	p.status.Listeners = statuses
	p.tlsDigest = render.Digest(fmt.Append(nil, p.tlsDigest, secret.ResourceVersion))
	p.comparePods()
	return nil
}

// covered removes the addresses for which a listener's certificate is not valid, so that no broker starts to advertise them.
func covered(addresses exposure, l api.Listener, keyPair []byte) exposure {
	if leaf := (pki.Identity{KeyPair: keyPair}).Leaf(); leaf != nil && render.HasKeyPair(l) {
		maps.DeleteFunc(addresses, func(_ int32, a render.Address) bool {
			return a.Host != render.NodeAddress && leaf.VerifyHostname(a.Host) != nil
		})
	}
	return addresses
}

// expose applies the Services of a listener, and returns their addresses.
func (p *pass) expose(ctx context.Context, l api.Listener) (exposure, error) {
	ids, addresses := []int32{render.AnyBroker}, exposure{}
	for _, n := range p.state.Nodes {
		if (n.Held | n.Wanted | n.PodRoles).Has(decide.Broker) {
			ids = append(ids, n.ID)
		}
	}
	for _, id := range ids {
		var stored *corev1.Service
		if l.Type != api.Internal {
			wanted := p.ListenerService(l, id)
			p.fail(p.apply(ctx, wanted))
			stored = &corev1.Service{}
			if err := client.IgnoreNotFound(p.kube.Get(ctx, client.ObjectKeyFromObject(wanted), stored)); err != nil {
				return nil, err
			}
			if !metav1.IsControlledBy(stored, p.object) {
				stored = nil
			}
		}
		if a, known := p.ListenerAddress(l, id, stored); known {
			addresses[id] = a
		} else {
			p.unaddressed = append(p.unaddressed, p.ListenerServiceName(l, id))
		}
	}
	return addresses, nil
}

// resolve replaces render.NodeAddress with the address of each pod's Kubernetes node, or omits the entry.
func (p *pass) resolve(ctx context.Context, addresses exposure) (exposure, error) {
	resolved := exposure{}
	for id, a := range addresses {
		if pod := p.pods[id]; a.Host == render.NodeAddress && pod != nil && pod.Spec.NodeName != "" {
			var node corev1.Node
			if err := client.IgnoreNotFound(p.kube.Get(ctx, client.ObjectKey{Name: pod.Spec.NodeName}, &node)); err != nil {
				return nil, err
			}
			a.Host = render.HostOf(&node)
		}
		if a.Host != render.NodeAddress && a.Host != "" {
			resolved[id] = a
		}
	}
	return resolved, nil
}

// bootstrapServers returns the addresses of a bootstrap Service. A node port is open on the hosts of all brokers.
func bootstrapServers(bootstrap render.Address, resolved exposure) string {
	switch bootstrap.Host {
	case "":
		return ""
	case render.NodeAddress:
		servers := map[string]bool{}
		for _, a := range resolved {
			servers[render.Address{Host: a.Host, Port: bootstrap.Port}.String()] = true
		}
		return strings.Join(slices.Sorted(maps.Keys(servers)), ",")
	}
	return bootstrap.String()
}
