module cloudlet.lab/portainer

go 1.27

require (
	github.com/golang-jwt/jwt/v5 v5.5.0
	github.com/google/uuid v1.6.0
	golang.org/x/crypto v0.62.0
)
