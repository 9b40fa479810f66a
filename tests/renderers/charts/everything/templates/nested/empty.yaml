{{ if false }}
never: true
{{ end }}
