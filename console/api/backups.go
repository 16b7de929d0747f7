package api

import (
	"errors"
	"fmt"
	"net/http"
	"slices"

	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/protocol/backupapi"
	"github.com/moldau/moldau/internal/protocol/operation"
)

// backups returns the policy and the state of the cluster's backups.
func backups(r *request) (any, error) {
	err := r.requireQuorum("the state of the backups")
	if err != nil {
		return nil, err
	}
	s, err := r.admin().BackupStatus(r.Context())
	if errors.Is(err, operation.ErrUnsupported) || admin.IsUnsupported(err) {
		return map[string]any{"supported": false}, nil
	}
	return map[string]any{"supported": true, "status": s}, err
}

// restorePoints returns one page of the restore points, newest first.
func restorePoints(r *request) (any, error) {
	points, err := r.admin().RestorePoints(r.Context())
	slices.Reverse(points)
	return map[string]any{"points": orEmpty(page(r, points)), "total": len(points)}, err
}

// backupSource returns the arguments of a restore that identify the backups. The URL of the store is
// empty if backups are disabled, or if the caller may not describe the configuration of brokers.
func backupSource(r *request) (any, error) {
	s, err := r.admin().BackupStatus(r.Context())
	if err != nil {
		return nil, err
	}
	var configs map[string]string
	if s.Enabled {
		configs, err = r.configValues(admin.BrokerResource(s.Coordinator))
	}
	return map[string]any{"store": configs["moldau.store.url"], "clusterId": r.cluster.Watch.Glance(r.Context()).ClusterID}, unlessDenied(err)
}

// backUpNow takes a backup, and streams its progress.
func backUpNow(r *request, out *lines) error {
	r.about = r.cluster.Name
	s, err := r.admin().BackUpNow(r.Context(), false, func(s backupapi.Status) {
		_ = out.object(map[string]any{"bytes": s.UploadedBytes}) // a disconnection also cancels the request
	})
	if err != nil {
		return err
	}
	return out.object(map[string]any{"done": true, "point": s.Newest, "missing": s.Missing})
}

// verifyBackup verifies a restore point, and streams its progress.
func verifyBackup(r *request, out *lines) error {
	var params struct {
		Sequence int64 `json:"sequence"`
	}
	if err := body(r, &params); err != nil {
		return err
	}
	r.about = fmt.Sprint(params.Sequence)
	points, err := r.admin().RestorePoints(r.Context())
	if err != nil {
		return err
	}
	i := slices.IndexFunc(points, func(p backupapi.Point) bool { return p.Sequence == params.Sequence })
	if i < 0 {
		return httpError{http.StatusNotFound, fmt.Sprintf("restore point %d does not exist, or has expired", params.Sequence)}
	}
	v, err := r.admin().VerifyBackup(r.Context(), points[i], func(v backupapi.Verification) {
		_ = out.object(v) // a disconnection also cancels the request
	})
	if err != nil {
		return err
	}
	return out.object(v)
}
