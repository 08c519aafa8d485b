"""What all our stand-ins for Pulumi's plugins share."""
