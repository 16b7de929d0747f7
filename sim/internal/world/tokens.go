package world

import (
	"strings"
	"time"

	"github.com/moldau/moldau/acl"
)

// readToken accepts every OAuth token of the form USER/GROUP/GROUP. The tokens do not expire.
func readToken(_, token string) (string, acl.Groups, time.Time, error) {
	names := strings.Split(token, "/")
	groups, err := acl.NewGroups(names[1:]...)
	return names[0], groups, time.Time{}, err
}
