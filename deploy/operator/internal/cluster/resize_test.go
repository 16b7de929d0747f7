package cluster

import (
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	quantity "k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

func TestOfflineExpansion(t *testing.T) {
	since := time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)
	claim := &corev1.PersistentVolumeClaim{Status: corev1.PersistentVolumeClaimStatus{
		Phase: corev1.ClaimBound, Capacity: corev1.ResourceList{corev1.ResourceStorage: quantity.MustParse("1Gi")},
		Conditions: []corev1.PersistentVolumeClaimCondition{{
			Type: corev1.PersistentVolumeClaimFileSystemResizePending, Status: corev1.ConditionTrue, LastTransitionTime: metav1.NewTime(since),
		}},
	}}
	if got := resizeProgress(claim, quantity.MustParse("2Gi")); !strings.Contains(got, "has 1Gi instead of 2Gi; FileSystemResizePending") {
		t.Errorf("got %q", got)
	}
	if got := resizeProgress(claim, quantity.MustParse("1Gi")); got != "" {
		t.Errorf("got %q for a volume of the wanted size", got)
	}
	for _, c := range []struct {
		created, now time.Duration
		want         bool
	}{{-time.Hour, time.Minute, false}, {-time.Hour, time.Hour, true}, {10 * time.Minute, time.Hour, false}} {
		pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{CreationTimestamp: metav1.NewTime(since.Add(c.created))}}
		if got := awaitsRemount(claim, pod, since.Add(c.now)); got != c.want {
			t.Errorf("%+v: got %v", c, got)
		}
	}
}
