package debezium

import (
	"testing"

	"github.com/moldau/moldau/connect/sdk"
)

func TestMasksRejectQuotesAndComments(t *testing.T) {
	const key = "column.mask.with.8.chars"
	problem := func(value string) *sdk.Problem {
		c, _ := sdk.NewConfig([]sdk.Key{{Name: key}}, map[string]string{key: value})
		_, p := NewMasks(c)
		return p
	}
	for _, value := range []string{`"public.t.card"`, `public.t.name, 'public.t.card'`, `"public"."t"."card"`, "public.t.card # secret", "public.t.card\u200b"} {
		if problem(value) == nil {
			t.Errorf("%+q is accepted, although it does not mask the column card", value)
		}
	}
	for _, value := range []string{" public.t.card ", "public.t.name,\n  public.t.card", `public.t.card \#`, "public.t.card#"} {
		p := problem(value)
		if p != nil {
			t.Errorf("%q: %s", value, p.Text)
		}
	}
}
