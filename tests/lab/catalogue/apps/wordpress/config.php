<?php
define('DB_HOST', 'mysql');
define('DB_PASSWORD', getenv('DB_PASSWORD'));
define('WP_HTTP_BLOCK_EXTERNAL', true);
define('DISABLE_WP_CRON', true);
