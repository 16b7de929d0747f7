package render

import (
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/moldau/moldau/internal/client/admin"

	"github.com/moldau/moldau/deploy/operator/internal/api"
	"github.com/moldau/moldau/deploy/operator/internal/decide"
)

// Container is the name of the container in each pod.
const Container = "moldau"

// imageUser is the user and group of the Moldau image.
const imageUser = 1000

// Pod returns the pod of a node. The suffix must be unique for each pod that is created.
//
// The rack and the host's address are known only after scheduling. The container reads them from a ConfigMap, and the kubelet
// starts the container when the operator has created that ConfigMap.
func (c *Cluster) Pod(n Node, d Discovery, suffix string) *corev1.Pod {
	pod := c.stablePod(n)
	pod.Annotations[annotationRevision] = revision(pod)
	pod.OwnerReferences = c.Owner()
	container := &pod.Spec.Containers[0]
	// These settings matter only until the node has started, so they are no reason to restart a node.
	avoidHosts(&pod.Spec, c.poolSelector(n), c.Selector(ComponentNode))
	allowSlowStart(container)
	// An upgrade of the operator must not restart nodes, so a running node gets the token with its next image.
	c.requireToken(pod, n)
	// A lagging node is not ready, so the disruption budget works without the operator. Version 0.5 ignores this.
	container.ReadinessProbe.HTTPGet.Path += "?insync"
	name, value := d.property(c, n.ID)
	container.Args = append(container.Args, "--set="+name+"="+value)
	if !d.Formed {
		pod.Annotations[annotationFounders] = admin.JoinIDs(d.Controllers)
	}
	if n.Roles.Has(decide.Broker) {
		pod.Annotations[AnnotationRack] = pod.Name + "-rack-" + suffix
		container.Args = append(container.Args, "--set=broker.rack=$(RACK)")
		container.Env = append(container.Env, placementVariable(pod, "RACK", KeyRack))
	}
	if pod.Annotations[AnnotationNodeAddress] != "" {
		container.Env = append(container.Env, placementVariable(pod, nodeAddressVariable, KeyNodeAddress))
	}
	return pod
}

func placementVariable(pod *corev1.Pod, name, key string) corev1.EnvVar {
	return corev1.EnvVar{Name: name, ValueFrom: &corev1.EnvVarSource{
		ConfigMapKeyRef: &corev1.ConfigMapKeySelector{LocalObjectReference: corev1.LocalObjectReference{Name: pod.Annotations[AnnotationRack]}, Key: key},
	}}
}

func (c *Cluster) poolSelector(n Node) map[string]string {
	return merge(c.Selector(ComponentNode), map[string]string{LabelPool: n.Pool.Name})
}

// Outdated reports whether a pod must be replaced. A pod that still waits for the bootstrap is also
// outdated if the list of controllers has changed, because all nodes must have the same list.
func (c *Cluster) Outdated(pod *corev1.Pod, ready bool, n Node, d Discovery) bool {
	founders, founding := pod.Annotations[annotationFounders]
	return pod.Annotations[annotationRevision] != revision(c.stablePod(n)) || founding && !ready && founders != admin.JoinIDs(d.Controllers)
}

func revision(pod *corev1.Pod) string {
	text, _ := json.Marshal(pod) // a pod can always be encoded
	return Digest(text)
}

// Digest returns a short hash for an annotation.
func Digest(content []byte) string { return fmt.Sprintf("%.8x", sha256.Sum256(content)) }

// stablePod returns the parts of a node's pod whose change requires a restart.
func (c *Cluster) stablePod(n Node) *corev1.Pod {
	t := c.template(ComponentNode, n.Pool.Pod, c.Spec.Image, KeyNodeLogin, KeyPassword)
	pod := &corev1.Pod{ObjectMeta: t.ObjectMeta, Spec: t.Spec}
	pod.Name, pod.Namespace = c.Names.Pod(n.ID), c.Namespace
	pod.Labels[LabelNode], pod.Labels[LabelPool] = fmt.Sprint(n.ID), n.Pool.Name
	pod.Annotations[AnnotationRoles] = n.Roles.String()
	pod.Spec.Hostname, pod.Spec.Subdomain = pod.Name, c.nodes()
	pod.Spec.Volumes = append(pod.Spec.Volumes, corev1.Volume{Name: "data", VolumeSource: corev1.VolumeSource{
		PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: c.Names.Volume(n.ID)},
	}})
	pod.Spec.TopologySpreadConstraints = c.spread(n.Pool.Pod, c.poolSelector(n))

	container := &pod.Spec.Containers[0]
	container.VolumeMounts = append(container.VolumeMounts, corev1.VolumeMount{Name: "data", MountPath: dataDir})
	container.Args = append([]string{"start", "--config=" + credentialsDir + "/" + KeyNodeLogin}, arguments(c.properties(n))...)
	container.Ports = []corev1.ContainerPort{{Name: "metrics", ContainerPort: httpPort}}
	setProbes(container, httpPort, corev1.URISchemeHTTP)
	if n.Roles.Has(decide.Broker) {
		pod.Labels[labelBroker], pod.Annotations[AnnotationRackLabel] = "true", c.Spec.RackLabel
		container.Args = append(container.Args, "--first-user="+OperatorUser, "--first-user-password-file="+credentialsDir+"/"+KeyPassword)
		container.Ports = append(container.Ports, corev1.ContainerPort{Name: "clients", ContainerPort: ClientPort})
	}
	c.addListeners(pod, n)
	return pod
}

// template returns what the pods of nodes and of services share. It satisfies the restricted
// Pod Security Standard. The pod sees only the given keys of the credentials.
func (c *Cluster) template(component string, s api.PodSettings, image string, credentials ...string) corev1.PodTemplateSpec {
	meta := metav1.ObjectMeta{Labels: merge(s.Labels, c.Meta("", component).Labels), Annotations: merge(s.Annotations, nil)}
	if c.restart != "" {
		meta.Annotations[api.AnnotationRestart] = c.restart
	}
	login := &corev1.SecretVolumeSource{SecretName: c.CredentialsSecret()}
	for _, key := range credentials {
		login.Items = append(login.Items, corev1.KeyToPath{Key: key, Path: key})
	}
	spec := corev1.PodSpec{
		NodeSelector: s.NodeSelector, Tolerations: s.Tolerations, Affinity: s.Affinity, PriorityClassName: s.PriorityClassName,
		ServiceAccountName: s.ServiceAccountName, AutomountServiceAccountToken: new(s.AutomountServiceAccountToken), EnableServiceLinks: new(false),
		TerminationGracePeriodSeconds: new(int64(60)),
		SecurityContext: cmp.Or(s.SecurityContext, &corev1.PodSecurityContext{
			RunAsUser: new(int64(imageUser)), RunAsGroup: new(int64(imageUser)), FSGroup: new(int64(imageUser)),
			FSGroupChangePolicy: new(corev1.FSGroupChangeOnRootMismatch),
		}),
		Volumes: []corev1.Volume{
			{Name: "tls", VolumeSource: corev1.VolumeSource{Secret: &corev1.SecretVolumeSource{SecretName: c.TLSSecret()}}},
			{Name: "credentials", VolumeSource: corev1.VolumeSource{Secret: login}},
			{Name: "tmp", VolumeSource: corev1.VolumeSource{EmptyDir: &corev1.EmptyDirVolumeSource{}}},
		},
		Containers: []corev1.Container{{
			Name: Container, Image: image, Command: []string{"moldau"}, Env: slices.Clone(s.Env), EnvFrom: s.EnvFrom, Resources: s.Resources,
			TerminationMessagePolicy: corev1.TerminationMessageFallbackToLogsOnError,
			VolumeMounts: []corev1.VolumeMount{
				{Name: "tls", MountPath: tlsDir, ReadOnly: true}, {Name: "credentials", MountPath: credentialsDir, ReadOnly: true}, {Name: "tmp", MountPath: "/tmp"},
			},
			SecurityContext: &corev1.SecurityContext{
				RunAsNonRoot: new(true), ReadOnlyRootFilesystem: new(true), AllowPrivilegeEscalation: new(false),
				Capabilities:   &corev1.Capabilities{Drop: []corev1.Capability{"ALL"}},
				SeccompProfile: &corev1.SeccompProfile{Type: corev1.SeccompProfileTypeRuntimeDefault},
			},
		}},
	}
	spec.Volumes = append(spec.Volumes, s.Volumes...)
	spec.Containers[0].VolumeMounts = append(spec.Containers[0].VolumeMounts, s.VolumeMounts...)
	spec.InitContainers = restricted(s.InitContainers, spec.Containers[0].SecurityContext)
	spec.Containers = append(spec.Containers, restricted(s.Sidecars, spec.Containers[0].SecurityContext)...)
	for _, secret := range c.Spec.ImagePullSecrets {
		spec.ImagePullSecrets = append(spec.ImagePullSecrets, corev1.LocalObjectReference{Name: secret.Name})
	}
	// The Kubernetes client decodes its response into the object, which must not change the spec.
	return corev1.PodTemplateSpec{ObjectMeta: meta, Spec: *spec.DeepCopy()}
}

// restricted gives a security context to the containers that have none.
func restricted(containers []corev1.Container, context *corev1.SecurityContext) (list []corev1.Container) {
	for _, container := range containers {
		container.SecurityContext = cmp.Or(container.SecurityContext, context)
		list = append(list, container)
	}
	return list
}

// checkPod rejects volumes that would replace or hide the operator's volumes.
func checkPod(where string, s api.PodSettings) error {
	for _, v := range s.Volumes {
		if slices.Contains([]string{"data", "tls", "listeners", "credentials", "tmp"}, v.Name) {
			return fmt.Errorf("%s: the operator uses the volume name %s", where, v.Name)
		}
	}
	for _, m := range s.VolumeMounts {
		mount := strings.TrimSuffix(path.Join("/", m.MountPath), "/") + "/"
		for _, dir := range []string{dataDir, tlsDir, listenersDir, credentialsDir} {
			if strings.HasPrefix(mount, dir+"/") || strings.HasPrefix(dir, mount) {
				return fmt.Errorf("%s: the mount path %s overlaps the operator's %s", where, m.MountPath, dir)
			}
		}
	}
	return nil
}

// avoidHosts prefers hosts without the selected pods. The scheduler ignores all soft spread
// constraints on a host that has no rack label.
func avoidHosts(spec *corev1.PodSpec, selectors ...map[string]string) {
	spec.Affinity = cmp.Or(spec.Affinity, &corev1.Affinity{})
	spec.Affinity.PodAntiAffinity = cmp.Or(spec.Affinity.PodAntiAffinity, &corev1.PodAntiAffinity{})
	terms := &spec.Affinity.PodAntiAffinity.PreferredDuringSchedulingIgnoredDuringExecution
	for _, labels := range selectors {
		*terms = append(*terms, corev1.WeightedPodAffinityTerm{Weight: 50, PodAffinityTerm: corev1.PodAffinityTerm{
			TopologyKey: corev1.LabelHostname, LabelSelector: &metav1.LabelSelector{MatchLabels: labels},
		}})
	}
}

// spread returns the user's constraints, or else prefers different racks and hosts for the pods with the given labels.
func (c *Cluster) spread(s api.PodSettings, labels map[string]string) (constraints []corev1.TopologySpreadConstraint) {
	for _, own := range s.TopologySpreadConstraints {
		own.LabelSelector = cmp.Or(own.LabelSelector, &metav1.LabelSelector{MatchLabels: labels})
		constraints = append(constraints, *own.DeepCopy())
	}
	if s.TopologySpreadConstraints != nil {
		return constraints
	}
	for _, key := range slices.Compact([]string{cmp.Or(c.Spec.RackLabel, corev1.LabelTopologyZone), corev1.LabelHostname}) {
		constraints = append(constraints, corev1.TopologySpreadConstraint{
			MaxSkew: 1, TopologyKey: key, WhenUnsatisfiable: corev1.ScheduleAnyway, LabelSelector: &metav1.LabelSelector{MatchLabels: labels},
		})
	}
	return constraints
}

func setProbes(container *corev1.Container, port int32, scheme corev1.URIScheme) {
	probe := func(path string, period, failures int32) *corev1.Probe {
		get := &corev1.HTTPGetAction{Path: path, Port: intstr.FromInt32(port), Scheme: scheme}
		return &corev1.Probe{ProbeHandler: corev1.ProbeHandler{HTTPGet: get}, PeriodSeconds: period, TimeoutSeconds: 5, FailureThreshold: failures}
	}
	container.ReadinessProbe, container.LivenessProbe = probe("/readyz", 2, 3), probe("/healthz", 10, 6)
}

// allowSlowStart gives a process 30 minutes to open its port before the liveness probe applies.
func allowSlowStart(container *corev1.Container) {
	container.StartupProbe = container.LivenessProbe.DeepCopy()
	container.StartupProbe.PeriodSeconds, container.StartupProbe.FailureThreshold = 2, 900
}

// merge returns a new map with the entries of both maps. The second map takes precedence.
func merge(first, second map[string]string) map[string]string {
	merged := map[string]string{}
	maps.Copy(merged, first)
	maps.Copy(merged, second)
	return merged
}
