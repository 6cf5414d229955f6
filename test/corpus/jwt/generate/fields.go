// Lists every field that the library can write, by walking its types.
package main

import (
	"reflect"
	"slices"
	"strings"

	"github.com/nats-io/jwt/v2"
)

func allFields() object {
	kinds := object{}
	for kind, claims := range map[string]any{
		"operator": jwt.OperatorClaims{}, "account": jwt.AccountClaims{},
		"user": jwt.UserClaims{}, "activation": jwt.ActivationClaims{},
	} {
		fields := fieldsOf(reflect.TypeOf(claims), "")
		slices.Sort(fields)
		kinds[kind] = fields
	}
	return object{"library": jwt.Version, "kinds": kinds}
}

// Returns the paths of the values below `path`. Lists and maps add nothing to a path.
func fieldsOf(t reflect.Type, path string) []string {
	switch t.Kind() {
	case reflect.Pointer, reflect.Slice, reflect.Map:
		return fieldsOf(t.Elem(), path)
	case reflect.Interface:
		if t != reflect.TypeFor[jwt.Scope]() {
			panic("unknown interface at " + path)
		}
		return append(fieldsOf(reflect.TypeFor[jwt.UserScope](), path), path)
	case reflect.Struct:
		var fields []string
		for field := range t.Fields() {
			name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
			if !field.IsExported() || name == "-" {
				continue
			}
			if name == "" && !field.Anonymous {
				name = field.Name
			}
			fields = append(fields, fieldsOf(field.Type, strings.Trim(path+"."+name, "."))...)
		}
		return fields
	}
	return []string{path}
}
