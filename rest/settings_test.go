package rest

import (
	"strings"
	"testing"

	"github.com/moldau/moldau/internal/java/properties"
	"github.com/moldau/moldau/internal/service"
)

// An unknown property causes only a warning, after which the proxy would reject what the operator has allowed.
func TestDecimalCheckCannotBeDisabled(t *testing.T) {
	load := func(value string) error {
		def := Service()
		_, _, err := service.Load(&def, []properties.Property{{Name: "moldau.rest.decimal.check", Value: value}})
		return err
	}
	if err := load("true"); err != nil {
		t.Error(err)
	}
	if err := load("false"); err == nil || !strings.Contains(err.Error(), "must fit its precision") {
		t.Errorf("got the error %v", err)
	}
}
