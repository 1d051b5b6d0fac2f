package auth

import (
	"crypto/md5"
	"crypto/subtle"
	"strings"
)

// md5Prefixes begin the hashes that htpasswd and openssl passwd have written by default for long. A password is checked
// in a millisecond, so whoever has the file can guess weak ones: htpasswd -B is better.
func md5Prefixes() []string { return []string{"$apr1$", "$1$"} }

// md5Hash is a salted password that was hashed by MD5 a thousand times.
type md5Hash struct{ prefix, salt, sum string }

// parseMD5 parses PREFIX SALT $ HASH. It returns false for other hashes.
func parseMD5(text string) (*md5Hash, bool) {
	for _, prefix := range md5Prefixes() {
		if rest, ok := strings.CutPrefix(text, prefix); ok {
			salt, sum, _ := strings.Cut(rest, "$")
			return &md5Hash{prefix, salt, sum}, len(salt) <= 8 && len(sum) == 22
		}
	}
	return nil, false
}

func (h *md5Hash) matches(password []byte) bool {
	return subtle.ConstantTimeCompare([]byte(h.hash(password)), []byte(h.sum)) == 1
}

// hash is md5-crypt, as FreeBSD defined it.
func (h *md5Hash) hash(password []byte) string {
	inner := md5.Sum([]byte(string(password) + h.salt + string(password)))
	text := append(append([]byte(nil), password...), h.prefix+h.salt...)
	for n := len(password); n > 0; n -= len(inner) {
		text = append(text, inner[:min(n, len(inner))]...)
	}
	for n := len(password); n > 0; n >>= 1 {
		if n&1 == 1 {
			text = append(text, 0)
		} else {
			text = append(text, password[0])
		}
	}
	sum := md5.Sum(text)
	for i := range 1000 {
		first, last := sum[:], password
		if i&1 == 1 {
			first, last = password, sum[:]
		}
		text = append(text[:0], first...)
		if i%3 != 0 {
			text = append(text, h.salt...)
		}
		if i%7 != 0 {
			text = append(text, password...)
		}
		sum = md5.Sum(append(text, last...))
	}
	return encodeMD5(&sum)
}

// encodeMD5 writes a sum as md5-crypt does: 6 bits a letter, of three bytes at a time that are far apart.
func encodeMD5(sum *[md5.Size]byte) string {
	const letters = "./0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz"
	var out []byte
	write := func(value uint, length int) {
		for range length {
			out = append(out, letters[value&63])
			value >>= 6
		}
	}
	for _, at := range [][3]int{{0, 6, 12}, {1, 7, 13}, {2, 8, 14}, {3, 9, 15}, {4, 10, 5}} {
		write(uint(sum[at[0]])<<16|uint(sum[at[1]])<<8|uint(sum[at[2]]), 4)
	}
	write(uint(sum[11]), 2)
	return string(out)
}
