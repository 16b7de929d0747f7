package serde

import (
	"context"
	"fmt"
	"net/http"
)

// SubjectsOf returns the subjects that have a schema, also in soft-deleted versions. The result is not cached.
func (r *Registry) SubjectsOf(ctx context.Context, id ID) (subjects []string, err error) {
	if id.byGUID() {
		var ids []struct{ ID int32 } // the default context comes first
		err = r.do(ctx, http.MethodGet, "/schemas/guids/"+id.GUID.String()+"/ids", nil, &ids)
		if len(ids) > 0 {
			id.Number = ids[0].ID
		}
	}
	if err == nil {
		err = r.do(ctx, http.MethodGet, fmt.Sprintf("/schemas/ids/%d/subjects?deleted=true", id.Number), nil, &subjects)
	}
	if err != nil {
		return nil, fmt.Errorf("schema %s: %w", id, err)
	}
	return subjects, nil
}
