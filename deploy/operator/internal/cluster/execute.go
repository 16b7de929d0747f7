package cluster

import (
	"context"
	"crypto/rand"
	"fmt"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/moldau/moldau/deploy/operator/internal/decide"
	"github.com/moldau/moldau/deploy/operator/internal/render"
)

// execute performs a step and records it as an event. It may add progress to the step's message.
func (p *pass) execute(ctx context.Context, step *decide.Step) error {
	if step.Action == decide.Done || step.Action == decide.Wait {
		return nil
	}
	if err := p.perform(ctx, step); err != nil {
		return fmt.Errorf("%s: %w", step.Message, err)
	}
	p.metrics.steps.WithLabelValues(p.Namespace, p.object.Name, string(step.Action)).Inc()
	p.event(ctx, corev1.EventTypeNormal, string(step.Action), step.Message)
	return nil
}

func (p *pass) perform(ctx context.Context, step *decide.Step) error {
	switch id := step.Node; step.Action {
	case decide.CreateVolume:
		return p.kube.Create(ctx, p.Volume(p.node(id), step.Record))
	case decide.DeleteVolume:
		if err := p.forgetController(ctx, id); err != nil { // the claim is the last trace of the node
			return err
		}
		return p.remove(ctx, p.claims[id])
	case decide.SetRecord:
		return p.setRecord(ctx, id, step.Record)
	case decide.CreatePod:
		return p.kube.Create(ctx, p.newPod(id))
	case decide.DeletePod:
		return p.deletePod(ctx, id)
	case decide.Drain:
		return p.drain(ctx, step)
	case decide.Release:
		return p.release(ctx, step)
	case decide.Rebalance:
		return p.rebalance(ctx, step)
	}
	ctx, cancel := p.admin.Bound(ctx)
	defer cancel()
	var err error
	switch step.Action {
	case decide.AddVoter:
		_, err = p.admin.ReplaceVoter(ctx, step.Node)
	case decide.RemoveVoter:
		_, err = p.admin.RemoveVoter(ctx, step.Node)
	case decide.Unregister:
		err = p.admin.UnregisterBroker(ctx, step.Node)
	default:
		err = fmt.Errorf("unknown action %s", step.Action)
	}
	return err
}

func (p *pass) newPod(id int32) *corev1.Pod {
	return p.Pod(p.node(id), p.discovery(), strings.ToLower(rand.Text()[:8]))
}

// deletePod deletes the pod of a node. If the pod is running, it first checks that Kubernetes would
// accept its successor. The name of the successor is still taken, and a quota counts both pods.
func (p *pass) deletePod(ctx context.Context, id int32) error {
	if pod := p.pods[id]; p.node(id).Roles != 0 && containerStatus(pod).State.Running != nil {
		trial := p.newPod(id)
		trial.Name += "-trial"
		if err := p.kube.Create(ctx, trial, client.DryRunAll); err != nil && !strings.Contains(err.Error(), "exceeded quota") {
			return fmt.Errorf("the new pod would be rejected: %w", err)
		}
	}
	return p.remove(ctx, p.pods[id])
}

// remove deletes an object, unless another object has taken its name since the observation.
func (p *pass) remove(ctx context.Context, o client.Object) error {
	return client.IgnoreNotFound(p.kube.Delete(ctx, o, client.Preconditions{UID: new(o.GetUID())}))
}

func (p *pass) setRecord(ctx context.Context, id int32, r decide.Record) error {
	claim := p.claims[id]
	if claim == nil {
		return fmt.Errorf("node %d has no volume claim", id)
	}
	return patch(ctx, p.kube, claim, func() { render.SetRecord(claim, r) })
}

// patch sends the changes that edit makes to an object, if there are any.
func patch(ctx context.Context, kube client.Client, o client.Object, edit func()) error {
	change := client.MergeFrom(o.DeepCopyObject().(client.Object))
	edit()
	if data, err := change.Data(o); err != nil || string(data) == "{}" {
		return err
	}
	return kube.Patch(ctx, o, change)
}
