package cluster

import (
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	quantity "k8s.io/apimachinery/pkg/api/resource"
)

// onlineResizeMax is the time that the kubelet has to expand a mounted file system.
const onlineResizeMax = 5 * time.Minute

// resizeProgress describes a bound claim whose volume is smaller than the wanted size, or returns "".
func resizeProgress(claim *corev1.PersistentVolumeClaim, want quantity.Quantity) string {
	capacity := claim.Status.Capacity.Storage()
	if claim.Status.Phase != corev1.ClaimBound || capacity.IsZero() || capacity.Cmp(want) >= 0 {
		return ""
	}
	message := fmt.Sprintf("the volume of the claim %s has %s instead of %s", claim.Name, capacity, &want)
	for _, c := range claim.Status.Conditions {
		if c.Status == corev1.ConditionTrue {
			message += fmt.Sprintf("; %s %s", c.Type, c.Message)
		}
	}
	return message
}

// awaitsRemount reports whether only a new pod can complete the expansion of a claim, which may be
// nil. It is false for that new pod, so a failing expansion causes one restart.
func awaitsRemount(claim *corev1.PersistentVolumeClaim, pod *corev1.Pod, now time.Time) bool {
	if claim == nil {
		return false
	}
	for _, c := range claim.Status.Conditions {
		if c.Type == corev1.PersistentVolumeClaimFileSystemResizePending && c.Status == corev1.ConditionTrue {
			return pod.CreationTimestamp.Before(&c.LastTransitionTime) && now.Sub(c.LastTransitionTime.Time) > onlineResizeMax
		}
	}
	return false
}
