package tables

import "github.com/moldau/moldau/internal/service"

// The worker properties of the catalog. SettingPrefix also starts the properties of the object store.
const (
	SettingPrefix    = "moldau.tables."
	WarehouseSetting = SettingPrefix + "warehouse"
	CatalogSetting   = SettingPrefix + "catalog.uri"
	TopicSetting     = SettingPrefix + "storage.topic"
	UserSetting      = SettingPrefix + "user"
	PasswordSetting  = SettingPrefix + "password"
)

// HasBuiltin reports whether a worker's properties enable the built-in catalog.
func HasBuiltin(set *service.Settings) bool {
	return set.Text(WarehouseSetting) != "" && set.Text(CatalogSetting) == ""
}

// Settings returns the worker properties that do not concern the object store.
func Settings() []service.Setting {
	return []service.Setting{
		{Name: WarehouseSetting,
			Doc: "Location of the files of the built-in Iceberg catalog: an absolute path, or a URL such as " +
				"s3://BUCKET/PATH. All workers must see the same files. Without it, the catalog is disabled."},
		{Name: CatalogSetting,
			Doc: "URL of an external Iceberg REST catalog for the tables of topics. " +
				"It replaces the built-in catalog. " + WarehouseSetting +
				" then names the warehouse to request from it."},
		{Name: TopicSetting, Default: "_moldau-tables",
			Doc: "Topic that stores the state of the built-in catalog. Each warehouse needs its own."},
		{Name: UserSetting,
			Doc: "User that reads the topics that have moldau.table.enable, with the worker's SASL mechanism. " +
				"A node creates one for its own worker. Without it, the worker's identity applies."},
		{Name: PasswordSetting, Doc: "Password of " + UserSetting + "."},
	}
}
