package api

import (
	"net/http"

	"github.com/moldau/moldau/connect/sdk"
)

type offsets struct {
	Offsets []sdk.Offset `json:"offsets"`
}

func (a *api) offsets(r *http.Request) (int, any, error) {
	all, err := a.Herder.Offsets(r.Context(), r.PathValue("name"))
	return http.StatusOK, offsets{all}, err
}

func (a *api) alterOffsets(r *http.Request) (int, any, error) {
	if err := a.rejectManaged(r); err != nil {
		return 0, nil, err
	}
	var body offsets
	if err := read(r, &body); err != nil {
		return 0, nil, err
	}
	if len(body.Offsets) == 0 {
		return 0, nil, statusError(http.StatusBadRequest, "Partitions / offsets need to be provided for an alter offsets request")
	}
	err := a.Herder.AlterOffsets(r.Context(), r.PathValue("name"), body.Offsets)
	return http.StatusOK, message("The offsets for this connector have been altered successfully"), err
}

func (a *api) resetOffsets(r *http.Request) (int, any, error) {
	if err := a.rejectManaged(r); err != nil {
		return 0, nil, err
	}
	err := a.Herder.AlterOffsets(r.Context(), r.PathValue("name"), nil)
	return http.StatusOK, message("The offsets for this connector have been reset successfully"), err
}

func message(text string) any { return map[string]string{"message": text} }
