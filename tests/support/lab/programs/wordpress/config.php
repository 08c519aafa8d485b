<?php
foreach (['HOST', 'NAME', 'USER', 'PASSWORD'] as $key) {
    define("DB_$key", getenv("WORDPRESS_DB_$key"));
}
if (($_SERVER['HTTP_X_FORWARDED_PROTO'] ?? '') === 'https') {
    $_SERVER['HTTPS'] = 'on';
}
// The site may still call itself.
define('WP_HTTP_BLOCK_EXTERNAL', true);
$table_prefix = 'wp_';
eval(getenv('WORDPRESS_CONFIG_EXTRA'));
defined('ABSPATH') || define('ABSPATH', __DIR__ . '/');
require_once ABSPATH . 'wp-settings.php';
