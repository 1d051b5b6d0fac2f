package staticfiles

import (
	"cmp"
	"path"
	"strings"
)

// mediaTypeOf returns the Content-Type of a file.
func mediaTypeOf(name string) string {
	return cmp.Or(mediaTypes[strings.ToLower(path.Ext(name))], "application/octet-stream")
}

// isCompressed reports whether a media type is compressed in itself, so that files have no precompressed copies.
func isCompressed(mediaType string) bool {
	switch mediaType {
	case "image/png", "image/jpeg", "image/gif", "image/webp", "image/avif", "font/woff", "font/woff2", "audio/mpeg", "application/zip", "application/gzip":
		return true
	}
	return strings.HasPrefix(mediaType, "video/")
}

// mediaTypes are the media types by extension. Package mime reads the machine's files, so nodes could disagree.
var mediaTypes = map[string]string{ //nolint:gochecknoglobals // a table, never written
	".html": "text/html; charset=utf-8", ".htm": "text/html; charset=utf-8",
	".css": "text/css; charset=utf-8",
	".js":  "text/javascript; charset=utf-8", ".mjs": "text/javascript; charset=utf-8", ".cjs": "text/javascript; charset=utf-8",
	".txt": "text/plain; charset=utf-8", ".text": "text/plain; charset=utf-8", ".log": "text/plain; charset=utf-8", ".asc": "text/plain; charset=utf-8",
	".md":   "text/markdown; charset=utf-8",
	".csv":  "text/csv; charset=utf-8",
	".ics":  "text/calendar; charset=utf-8",
	".vcf":  "text/vcard; charset=utf-8",
	".vtt":  "text/vtt; charset=utf-8",
	".json": "application/json", ".map": "application/json",
	".jsonld":      "application/ld+json",
	".geojson":     "application/geo+json",
	".webmanifest": "application/manifest+json",
	".xml":         "application/xml", ".xsl": "application/xml", ".xsd": "application/xml",
	".xhtml": "application/xhtml+xml",
	".rss":   "application/rss+xml",
	".atom":  "application/atom+xml",
	".yaml":  "application/yaml", ".yml": "application/yaml",
	".wasm": "application/wasm",
	".pdf":  "application/pdf",
	".epub": "application/epub+zip",
	".zip":  "application/zip",
	".gz":   "application/gzip", ".tgz": "application/gzip",
	".zst":  "application/zstd",
	".tar":  "application/x-tar",
	".xz":   "application/x-xz",
	".bz2":  "application/x-bzip2",
	".7z":   "application/x-7z-compressed",
	".jar":  "application/java-archive",
	".apk":  "application/vnd.android.package-archive",
	".doc":  "application/msword",
	".xls":  "application/vnd.ms-excel",
	".docx": "application/vnd.openxmlformats-officedocument.wordprocessingml.document",
	".xlsx": "application/vnd.openxmlformats-officedocument.spreadsheetml.sheet",
	".pptx": "application/vnd.openxmlformats-officedocument.presentationml.presentation",
	".m3u8": "application/vnd.apple.mpegurl",
	".mpd":  "application/dash+xml",
	".eot":  "application/vnd.ms-fontobject",
	".svg":  "image/svg+xml",
	".png":  "image/png",
	".apng": "image/apng",
	".jpg":  "image/jpeg", ".jpeg": "image/jpeg",
	".gif":  "image/gif",
	".webp": "image/webp",
	".avif": "image/avif",
	".jxl":  "image/jxl",
	".heic": "image/heic",
	".bmp":  "image/bmp",
	".tif":  "image/tiff", ".tiff": "image/tiff",
	".ico":   "image/x-icon",
	".woff":  "font/woff",
	".woff2": "font/woff2",
	".ttf":   "font/ttf",
	".otf":   "font/otf",
	".mp3":   "audio/mpeg",
	".m4a":   "audio/mp4",
	".aac":   "audio/aac",
	".ogg":   "audio/ogg", ".oga": "audio/ogg", ".opus": "audio/ogg",
	".flac": "audio/flac",
	".wav":  "audio/wav",
	".mp4":  "video/mp4", ".m4v": "video/mp4",
	".m4s":  "video/iso.segment",
	".webm": "video/webm",
	".ogv":  "video/ogg",
	".mov":  "video/quicktime",
	".mkv":  "video/x-matroska",
	".mpeg": "video/mpeg", ".mpg": "video/mpeg",
	".ts":   "video/mp2t",
	".gltf": "model/gltf+json",
	".glb":  "model/gltf-binary",
}
