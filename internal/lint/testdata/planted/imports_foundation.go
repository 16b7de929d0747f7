// in: internal/client/admin

package admin

import (
	_ "github.com/moldau/moldau/broker/kafka"     // want "must not depend on their users"
	_ "github.com/moldau/moldau/internal/service" // want "must not depend on their users"
)
