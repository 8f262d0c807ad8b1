--
-- PostgreSQL database dump
--


-- Dumped from database version 15.18 (Debian 15.18-0+deb12u1)
-- Dumped by pg_dump version 15.18 (Debian 15.18-0+deb12u1)

SET statement_timeout = 0;
SET lock_timeout = 0;
SET idle_in_transaction_session_timeout = 0;
SET client_encoding = 'UTF8';
SET standard_conforming_strings = on;
SELECT pg_catalog.set_config('search_path', '', false);
SET check_function_bodies = false;
SET xmloption = content;
SET client_min_messages = warning;
SET row_security = off;

--
-- Name: imroute; Type: SCHEMA; Schema: -; Owner: -
--

CREATE SCHEMA imroute;


--
-- Name: count_usage(); Type: FUNCTION; Schema: imroute; Owner: -
--

CREATE FUNCTION imroute.count_usage() RETURNS trigger
    LANGUAGE plpgsql
    AS $$
begin
	if tg_op <> 'INSERT' then
		update imroute.usage u set bytes = u.bytes - less.bytes, messages = u.messages - less.messages
		from (select split_part(split_part(conversation, '/', 1), ':', 1) as tenant, sum(size) as bytes, count(*) as messages from old_rows where kind = 1 group by 1) as less
		where u.tenant = less.tenant;
	end if;
	if tg_op <> 'DELETE' then
		insert into imroute.usage as u (tenant, bytes, messages)
		select split_part(split_part(conversation, '/', 1), ':', 1), sum(size), count(*) from new_rows where kind = 1 group by 1
		on conflict (tenant) do update set bytes = u.bytes + excluded.bytes, messages = u.messages + excluded.messages;
	end if;
	return null;
end $$;


SET default_tablespace = '';

SET default_table_access_method = heap;

--
-- Name: change; Type: TABLE; Schema: imroute; Owner: -
--

CREATE TABLE imroute.change (
    at bigint NOT NULL,
    conversation text NOT NULL COLLATE pg_catalog."C",
    place bigint NOT NULL,
    kind smallint NOT NULL,
    author text NOT NULL,
    seq bigint NOT NULL,
    sender bigint NOT NULL,
    id bigint NOT NULL,
    "time" timestamp with time zone NOT NULL,
    gone boolean DEFAULT false NOT NULL,
    refs jsonb,
    payload bytea,
    size integer GENERATED ALWAYS AS ((100 + COALESCE(octet_length(payload), 0))) STORED
);


--
-- Name: conversation; Type: TABLE; Schema: imroute; Owner: -
--

CREATE TABLE imroute.conversation (
    name text NOT NULL COLLATE pg_catalog."C",
    seq bigint NOT NULL,
    at bigint NOT NULL
);


--
-- Name: deletion; Type: TABLE; Schema: imroute; Owner: -
--

CREATE TABLE imroute.deletion (
    conversation text NOT NULL COLLATE pg_catalog."C",
    seq bigint NOT NULL,
    at bigint NOT NULL
);


--
-- Name: indexed; Type: TABLE; Schema: imroute; Owner: -
--

CREATE TABLE imroute.indexed (
    who text NOT NULL COLLATE pg_catalog."C",
    conversation text NOT NULL COLLATE pg_catalog."C",
    complete boolean NOT NULL
);


--
-- Name: ledger; Type: TABLE; Schema: imroute; Owner: -
--

CREATE TABLE imroute.ledger (
    key bytea NOT NULL,
    value bytea NOT NULL
)
WITH (autovacuum_vacuum_scale_factor='0.01');


--
-- Name: life; Type: TABLE; Schema: imroute; Owner: -
--

CREATE TABLE imroute.life (
    began bigint NOT NULL,
    ended bigint NOT NULL,
    cluster bigint NOT NULL,
    timeline text NOT NULL,
    xid xid DEFAULT (pg_current_xact_id())::xid NOT NULL
);


--
-- Name: list; Type: TABLE; Schema: imroute; Owner: -
--

CREATE TABLE imroute.list (
    who text NOT NULL COLLATE pg_catalog."C",
    unread bigint NOT NULL
)
WITH (autovacuum_vacuum_scale_factor='0.01');


--
-- Name: list_entry; Type: TABLE; Schema: imroute; Owner: -
--

CREATE TABLE imroute.list_entry (
    who text NOT NULL COLLATE pg_catalog."C",
    conversation text NOT NULL COLLATE pg_catalog."C",
    at bigint NOT NULL,
    unread integer NOT NULL,
    muted boolean NOT NULL
)
WITH (autovacuum_vacuum_scale_factor='0.01');


--
-- Name: member; Type: TABLE; Schema: imroute; Owner: -
--

CREATE TABLE imroute.member (
    who text NOT NULL COLLATE pg_catalog."C",
    conversation text NOT NULL COLLATE pg_catalog."C",
    joined bigint NOT NULL,
    read bigint NOT NULL,
    seen bigint NOT NULL,
    changed bigint NOT NULL
);


--
-- Name: note; Type: TABLE; Schema: imroute; Owner: -
--

CREATE TABLE imroute.note (
    conversation text NOT NULL COLLATE pg_catalog."C",
    key bytea NOT NULL,
    value bytea,
    size integer NOT NULL,
    at bigint NOT NULL,
    place bigint NOT NULL
)
WITH (autovacuum_vacuum_scale_factor='0.01');


--
-- Name: progress; Type: TABLE; Schema: imroute; Owner: -
--

CREATE TABLE imroute.progress (
    version integer NOT NULL,
    term bigint DEFAULT 0 NOT NULL,
    last bigint DEFAULT 0 NOT NULL,
    pushed bigint DEFAULT 0 NOT NULL,
    generation integer DEFAULT 0 NOT NULL,
    life jsonb
);


--
-- Name: rule; Type: TABLE; Schema: imroute; Owner: -
--

CREATE TABLE imroute.rule (
    scope text NOT NULL COLLATE pg_catalog."C",
    rules bytea NOT NULL
);


--
-- Name: sender; Type: TABLE; Schema: imroute; Owner: -
--

CREATE TABLE imroute.sender (
    sender bigint NOT NULL,
    id bigint NOT NULL,
    "time" timestamp with time zone DEFAULT now() NOT NULL
);


--
-- Name: span; Type: TABLE; Schema: imroute; Owner: -
--

CREATE TABLE imroute.span (
    who text NOT NULL COLLATE pg_catalog."C",
    conversation text NOT NULL COLLATE pg_catalog."C",
    joined bigint NOT NULL,
    until bigint NOT NULL,
    left_at bigint NOT NULL,
    cleared bigint NOT NULL
);


--
-- Name: usage; Type: TABLE; Schema: imroute; Owner: -
--

CREATE TABLE imroute.usage (
    tenant text NOT NULL COLLATE pg_catalog."C",
    bytes bigint DEFAULT 0 NOT NULL,
    messages bigint DEFAULT 0 NOT NULL,
    quota bigint DEFAULT 0 NOT NULL
);


--
-- Data for Name: change; Type: TABLE DATA; Schema: imroute; Owner: -
--

INSERT INTO imroute.change VALUES (1, 't:team', 0, 4, 'shop', 0, 0, 0, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (2, 't/1/shop', 1, 1, '1', 1, 1, 1, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (3, 't/2/shop', 1, 1, '2', 1, 1, 2, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (4, 't/3/shop', 1, 1, '3', 1, 1, 3, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (5, 't/4/shop', 1, 1, '4', 1, 1, 4, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (6, 't/5/shop', 1, 1, '5', 1, 1, 5, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (7, 't/6/shop', 1, 1, '6', 1, 1, 6, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (8, 't/7/shop', 1, 1, '7', 1, 1, 7, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (9, 't/8/shop', 1, 1, '8', 1, 1, 8, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (10, 't/9/shop', 1, 1, '9', 1, 1, 9, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (11, 't/10/shop', 1, 1, '10', 1, 1, 10, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (12, 't/11/shop', 1, 1, '11', 1, 1, 11, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (13, 't/12/shop', 1, 1, '12', 1, 1, 12, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (14, 't/13/shop', 1, 1, '13', 1, 1, 13, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (15, 't/14/shop', 1, 1, '14', 1, 1, 14, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (16, 't/15/shop', 1, 1, '15', 1, 1, 15, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (17, 't/16/shop', 1, 1, '16', 1, 1, 16, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (18, 't/17/shop', 1, 1, '17', 1, 1, 17, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (19, 't/18/shop', 1, 1, '18', 1, 1, 18, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (20, 't/19/shop', 1, 1, '19', 1, 1, 19, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (21, 't/20/shop', 1, 1, '20', 1, 1, 20, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (22, 't/21/shop', 1, 1, '21', 1, 1, 21, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (23, 't/22/shop', 1, 1, '22', 1, 1, 22, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (24, 't/23/shop', 1, 1, '23', 1, 1, 23, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (25, 't/24/shop', 1, 1, '24', 1, 1, 24, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (26, 't/25/shop', 1, 1, '25', 1, 1, 25, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (27, 't/26/shop', 1, 1, '26', 1, 1, 26, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (28, 't/27/shop', 1, 1, '27', 1, 1, 27, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (29, 't/28/shop', 1, 1, '28', 1, 1, 28, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (30, 't/29/shop', 1, 1, '29', 1, 1, 29, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (31, 't/30/shop', 1, 1, '30', 1, 1, 30, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (32, 't/31/shop', 1, 1, '31', 1, 1, 31, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (33, 't/32/shop', 1, 1, '32', 1, 1, 32, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (34, 't/33/shop', 1, 1, '33', 1, 1, 33, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (35, 't/34/shop', 1, 1, '34', 1, 1, 34, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (36, 't/35/shop', 1, 1, '35', 1, 1, 35, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (37, 't/36/shop', 1, 1, '36', 1, 1, 36, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (38, 't/37/shop', 1, 1, '37', 1, 1, 37, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (39, 't/38/shop', 1, 1, '38', 1, 1, 38, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (40, 't/39/shop', 1, 1, '39', 1, 1, 39, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (41, 't/40/shop', 1, 1, '40', 1, 1, 40, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (42, 't/41/shop', 1, 1, '41', 1, 1, 41, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (43, 't/42/shop', 1, 1, '42', 1, 1, 42, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (44, 't/43/shop', 1, 1, '43', 1, 1, 43, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (45, 't/44/shop', 1, 1, '44', 1, 1, 44, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (46, 't/45/shop', 1, 1, '45', 1, 1, 45, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (47, 't/46/shop', 1, 1, '46', 1, 1, 46, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (48, 't/47/shop', 1, 1, '47', 1, 1, 47, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (49, 't/48/shop', 1, 1, '48', 1, 1, 48, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (50, 't/49/shop', 1, 1, '49', 1, 1, 49, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (51, 't/50/shop', 1, 1, '50', 1, 1, 50, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (52, 't/51/shop', 1, 1, '51', 1, 1, 51, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (53, 't/52/shop', 1, 1, '52', 1, 1, 52, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (54, 't/53/shop', 1, 1, '53', 1, 1, 53, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (55, 't/54/shop', 1, 1, '54', 1, 1, 54, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (56, 't/55/shop', 1, 1, '55', 1, 1, 55, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (57, 't/56/shop', 1, 1, '56', 1, 1, 56, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (58, 't/57/shop', 1, 1, '57', 1, 1, 57, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (59, 't/58/shop', 1, 1, '58', 1, 1, 58, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (60, 't/59/shop', 1, 1, '59', 1, 1, 59, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (61, 't/60/shop', 1, 1, '60', 1, 1, 60, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (62, 't/61/shop', 1, 1, '61', 1, 1, 61, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (63, 't/62/shop', 1, 1, '62', 1, 1, 62, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (64, 't/63/shop', 1, 1, '63', 1, 1, 63, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (65, 't/64/shop', 1, 1, '64', 1, 1, 64, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (66, 't/65/shop', 1, 1, '65', 1, 1, 65, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (67, 't/66/shop', 1, 1, '66', 1, 1, 66, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (68, 't/67/shop', 1, 1, '67', 1, 1, 67, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (69, 't/68/shop', 1, 1, '68', 1, 1, 68, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (70, 't/69/shop', 1, 1, '69', 1, 1, 69, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (71, 't/70/shop', 1, 1, '70', 1, 1, 70, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (72, 't/71/shop', 1, 1, '71', 1, 1, 71, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (73, 't/72/shop', 1, 1, '72', 1, 1, 72, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (74, 't/73/shop', 1, 1, '73', 1, 1, 73, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (75, 't/74/shop', 1, 1, '74', 1, 1, 74, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (76, 't/75/shop', 1, 1, '75', 1, 1, 75, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (77, 't/76/shop', 1, 1, '76', 1, 1, 76, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (78, 't/77/shop', 1, 1, '77', 1, 1, 77, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (79, 't/78/shop', 1, 1, '78', 1, 1, 78, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (80, 't/79/shop', 1, 1, '79', 1, 1, 79, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (81, 't/80/shop', 1, 1, '80', 1, 1, 80, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (82, 't/81/shop', 1, 1, '81', 1, 1, 81, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (83, 't/82/shop', 1, 1, '82', 1, 1, 82, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (84, 't/83/shop', 1, 1, '83', 1, 1, 83, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (85, 't/84/shop', 1, 1, '84', 1, 1, 84, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (86, 't/85/shop', 1, 1, '85', 1, 1, 85, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (87, 't/86/shop', 1, 1, '86', 1, 1, 86, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (88, 't/87/shop', 1, 1, '87', 1, 1, 87, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (89, 't/88/shop', 1, 1, '88', 1, 1, 88, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (90, 't/89/shop', 1, 1, '89', 1, 1, 89, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (91, 't/90/shop', 1, 1, '90', 1, 1, 90, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (92, 't/91/shop', 1, 1, '91', 1, 1, 91, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (93, 't/92/shop', 1, 1, '92', 1, 1, 92, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (94, 't/93/shop', 1, 1, '93', 1, 1, 93, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (95, 't/94/shop', 1, 1, '94', 1, 1, 94, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (96, 't/95/shop', 1, 1, '95', 1, 1, 95, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (97, 't/96/shop', 1, 1, '96', 1, 1, 96, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (98, 't/97/shop', 1, 1, '97', 1, 1, 97, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (99, 't/98/shop', 1, 1, '98', 1, 1, 98, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (100, 't/99/shop', 1, 1, '99', 1, 1, 99, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (101, 't/100/shop', 1, 1, '100', 1, 1, 100, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (102, 't/101/shop', 1, 1, '101', 1, 1, 101, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (103, 't/102/shop', 1, 1, '102', 1, 1, 102, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (104, 't/103/shop', 1, 1, '103', 1, 1, 103, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (105, 't/104/shop', 1, 1, '104', 1, 1, 104, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (106, 't/105/shop', 1, 1, '105', 1, 1, 105, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (107, 't/106/shop', 1, 1, '106', 1, 1, 106, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (108, 't/107/shop', 1, 1, '107', 1, 1, 107, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (109, 't/108/shop', 1, 1, '108', 1, 1, 108, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (110, 't/109/shop', 1, 1, '109', 1, 1, 109, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (111, 't/110/shop', 1, 1, '110', 1, 1, 110, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (112, 't/111/shop', 1, 1, '111', 1, 1, 111, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (113, 't/112/shop', 1, 1, '112', 1, 1, 112, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (114, 't/113/shop', 1, 1, '113', 1, 1, 113, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (115, 't/114/shop', 1, 1, '114', 1, 1, 114, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (116, 't/115/shop', 1, 1, '115', 1, 1, 115, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (117, 't/116/shop', 1, 1, '116', 1, 1, 116, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (118, 't/117/shop', 1, 1, '117', 1, 1, 117, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (119, 't/118/shop', 1, 1, '118', 1, 1, 118, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (120, 't/119/shop', 1, 1, '119', 1, 1, 119, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (121, 't/120/shop', 1, 1, '120', 1, 1, 120, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (122, 't/121/shop', 1, 1, '121', 1, 1, 121, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (123, 't/122/shop', 1, 1, '122', 1, 1, 122, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (124, 't/123/shop', 1, 1, '123', 1, 1, 123, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (125, 't/124/shop', 1, 1, '124', 1, 1, 124, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (126, 't/125/shop', 1, 1, '125', 1, 1, 125, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (127, 't/126/shop', 1, 1, '126', 1, 1, 126, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (128, 't/127/shop', 1, 1, '127', 1, 1, 127, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (129, 't/128/shop', 1, 1, '128', 1, 1, 128, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (130, 't/129/shop', 1, 1, '129', 1, 1, 129, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (131, 't/130/shop', 1, 1, '130', 1, 1, 130, '2026-12-29 16:23:43.024+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (132, 't/1/shop', 0, 30, 'shop', 0, 0, 1, '2026-12-29 16:23:43.096+00', false, NULL, NULL, DEFAULT);


--
-- Data for Name: conversation; Type: TABLE DATA; Schema: imroute; Owner: -
--

INSERT INTO imroute.conversation VALUES ('t/117/shop', 1, 118);
INSERT INTO imroute.conversation VALUES ('t/104/shop', 1, 105);
INSERT INTO imroute.conversation VALUES ('t/28/shop', 1, 29);
INSERT INTO imroute.conversation VALUES ('t/55/shop', 1, 56);
INSERT INTO imroute.conversation VALUES ('t/87/shop', 1, 88);
INSERT INTO imroute.conversation VALUES ('t/122/shop', 1, 123);
INSERT INTO imroute.conversation VALUES ('t/83/shop', 1, 84);
INSERT INTO imroute.conversation VALUES ('t/48/shop', 1, 49);
INSERT INTO imroute.conversation VALUES ('t/86/shop', 1, 87);
INSERT INTO imroute.conversation VALUES ('t/45/shop', 1, 46);
INSERT INTO imroute.conversation VALUES ('t/102/shop', 1, 103);
INSERT INTO imroute.conversation VALUES ('t/46/shop', 1, 47);
INSERT INTO imroute.conversation VALUES ('t/114/shop', 1, 115);
INSERT INTO imroute.conversation VALUES ('t/34/shop', 1, 35);
INSERT INTO imroute.conversation VALUES ('t/68/shop', 1, 69);
INSERT INTO imroute.conversation VALUES ('t/40/shop', 1, 41);
INSERT INTO imroute.conversation VALUES ('t/54/shop', 1, 55);
INSERT INTO imroute.conversation VALUES ('t/97/shop', 1, 98);
INSERT INTO imroute.conversation VALUES ('t/12/shop', 1, 13);
INSERT INTO imroute.conversation VALUES ('t/16/shop', 1, 17);
INSERT INTO imroute.conversation VALUES ('t/66/shop', 1, 67);
INSERT INTO imroute.conversation VALUES ('t/124/shop', 1, 125);
INSERT INTO imroute.conversation VALUES ('t/10/shop', 1, 11);
INSERT INTO imroute.conversation VALUES ('t/130/shop', 1, 131);
INSERT INTO imroute.conversation VALUES ('t/98/shop', 1, 99);
INSERT INTO imroute.conversation VALUES ('t/84/shop', 1, 85);
INSERT INTO imroute.conversation VALUES ('t/18/shop', 1, 19);
INSERT INTO imroute.conversation VALUES ('t/25/shop', 1, 26);
INSERT INTO imroute.conversation VALUES ('t/81/shop', 1, 82);
INSERT INTO imroute.conversation VALUES ('t/72/shop', 1, 73);
INSERT INTO imroute.conversation VALUES ('t/120/shop', 1, 121);
INSERT INTO imroute.conversation VALUES ('t/88/shop', 1, 89);
INSERT INTO imroute.conversation VALUES ('t/91/shop', 1, 92);
INSERT INTO imroute.conversation VALUES ('t/29/shop', 1, 30);
INSERT INTO imroute.conversation VALUES ('t/115/shop', 1, 116);
INSERT INTO imroute.conversation VALUES ('t/108/shop', 1, 109);
INSERT INTO imroute.conversation VALUES ('t/110/shop', 1, 111);
INSERT INTO imroute.conversation VALUES ('t/43/shop', 1, 44);
INSERT INTO imroute.conversation VALUES ('t/109/shop', 1, 110);
INSERT INTO imroute.conversation VALUES ('t/22/shop', 1, 23);
INSERT INTO imroute.conversation VALUES ('t/20/shop', 1, 21);
INSERT INTO imroute.conversation VALUES ('t/126/shop', 1, 127);
INSERT INTO imroute.conversation VALUES ('t/63/shop', 1, 64);
INSERT INTO imroute.conversation VALUES ('t/56/shop', 1, 57);
INSERT INTO imroute.conversation VALUES ('t/106/shop', 1, 107);
INSERT INTO imroute.conversation VALUES ('t/32/shop', 1, 33);
INSERT INTO imroute.conversation VALUES ('t/9/shop', 1, 10);
INSERT INTO imroute.conversation VALUES ('t/101/shop', 1, 102);
INSERT INTO imroute.conversation VALUES ('t/71/shop', 1, 72);
INSERT INTO imroute.conversation VALUES ('t/80/shop', 1, 81);
INSERT INTO imroute.conversation VALUES ('t/70/shop', 1, 71);
INSERT INTO imroute.conversation VALUES ('t/2/shop', 1, 3);
INSERT INTO imroute.conversation VALUES ('t/53/shop', 1, 54);
INSERT INTO imroute.conversation VALUES ('t/89/shop', 1, 90);
INSERT INTO imroute.conversation VALUES ('t/82/shop', 1, 83);
INSERT INTO imroute.conversation VALUES ('t/57/shop', 1, 58);
INSERT INTO imroute.conversation VALUES ('t/75/shop', 1, 76);
INSERT INTO imroute.conversation VALUES ('t/113/shop', 1, 114);
INSERT INTO imroute.conversation VALUES ('t/35/shop', 1, 36);
INSERT INTO imroute.conversation VALUES ('t/99/shop', 1, 100);
INSERT INTO imroute.conversation VALUES ('t/38/shop', 1, 39);
INSERT INTO imroute.conversation VALUES ('t/79/shop', 1, 80);
INSERT INTO imroute.conversation VALUES ('t/116/shop', 1, 117);
INSERT INTO imroute.conversation VALUES ('t/62/shop', 1, 63);
INSERT INTO imroute.conversation VALUES ('t/7/shop', 1, 8);
INSERT INTO imroute.conversation VALUES ('t/44/shop', 1, 45);
INSERT INTO imroute.conversation VALUES ('t/59/shop', 1, 60);
INSERT INTO imroute.conversation VALUES ('t/58/shop', 1, 59);
INSERT INTO imroute.conversation VALUES ('t/93/shop', 1, 94);
INSERT INTO imroute.conversation VALUES ('t/42/shop', 1, 43);
INSERT INTO imroute.conversation VALUES ('t/52/shop', 1, 53);
INSERT INTO imroute.conversation VALUES ('t/107/shop', 1, 108);
INSERT INTO imroute.conversation VALUES ('t/27/shop', 1, 28);
INSERT INTO imroute.conversation VALUES ('t/105/shop', 1, 106);
INSERT INTO imroute.conversation VALUES ('t/13/shop', 1, 14);
INSERT INTO imroute.conversation VALUES ('t/74/shop', 1, 75);
INSERT INTO imroute.conversation VALUES ('t/123/shop', 1, 124);
INSERT INTO imroute.conversation VALUES ('t/1/shop', 1, 2);
INSERT INTO imroute.conversation VALUES ('t/64/shop', 1, 65);
INSERT INTO imroute.conversation VALUES ('t/14/shop', 1, 15);
INSERT INTO imroute.conversation VALUES ('t/92/shop', 1, 93);
INSERT INTO imroute.conversation VALUES ('t/111/shop', 1, 112);
INSERT INTO imroute.conversation VALUES ('t/8/shop', 1, 9);
INSERT INTO imroute.conversation VALUES ('t/128/shop', 1, 129);
INSERT INTO imroute.conversation VALUES ('t/94/shop', 1, 95);
INSERT INTO imroute.conversation VALUES ('t/19/shop', 1, 20);
INSERT INTO imroute.conversation VALUES ('t/3/shop', 1, 4);
INSERT INTO imroute.conversation VALUES ('t/37/shop', 1, 38);
INSERT INTO imroute.conversation VALUES ('t/47/shop', 1, 48);
INSERT INTO imroute.conversation VALUES ('t/4/shop', 1, 5);
INSERT INTO imroute.conversation VALUES ('t/11/shop', 1, 12);
INSERT INTO imroute.conversation VALUES ('t/90/shop', 1, 91);
INSERT INTO imroute.conversation VALUES ('t/96/shop', 1, 97);
INSERT INTO imroute.conversation VALUES ('t/78/shop', 1, 79);
INSERT INTO imroute.conversation VALUES ('t/50/shop', 1, 51);
INSERT INTO imroute.conversation VALUES ('t/65/shop', 1, 66);
INSERT INTO imroute.conversation VALUES ('t/125/shop', 1, 126);
INSERT INTO imroute.conversation VALUES ('t/103/shop', 1, 104);
INSERT INTO imroute.conversation VALUES ('t/39/shop', 1, 40);
INSERT INTO imroute.conversation VALUES ('t/85/shop', 1, 86);
INSERT INTO imroute.conversation VALUES ('t/17/shop', 1, 18);
INSERT INTO imroute.conversation VALUES ('t/76/shop', 1, 77);
INSERT INTO imroute.conversation VALUES ('t/129/shop', 1, 130);
INSERT INTO imroute.conversation VALUES ('t/6/shop', 1, 7);
INSERT INTO imroute.conversation VALUES ('t/51/shop', 1, 52);
INSERT INTO imroute.conversation VALUES ('t/26/shop', 1, 27);
INSERT INTO imroute.conversation VALUES ('t/60/shop', 1, 61);
INSERT INTO imroute.conversation VALUES ('t/49/shop', 1, 50);
INSERT INTO imroute.conversation VALUES ('t/112/shop', 1, 113);
INSERT INTO imroute.conversation VALUES ('t/95/shop', 1, 96);
INSERT INTO imroute.conversation VALUES ('t/33/shop', 1, 34);
INSERT INTO imroute.conversation VALUES ('t/15/shop', 1, 16);
INSERT INTO imroute.conversation VALUES ('t/30/shop', 1, 31);
INSERT INTO imroute.conversation VALUES ('t/121/shop', 1, 122);
INSERT INTO imroute.conversation VALUES ('t/100/shop', 1, 101);
INSERT INTO imroute.conversation VALUES ('t/69/shop', 1, 70);
INSERT INTO imroute.conversation VALUES ('t/61/shop', 1, 62);
INSERT INTO imroute.conversation VALUES ('t/127/shop', 1, 128);
INSERT INTO imroute.conversation VALUES ('t/24/shop', 1, 25);
INSERT INTO imroute.conversation VALUES ('t/118/shop', 1, 119);
INSERT INTO imroute.conversation VALUES ('t/67/shop', 1, 68);
INSERT INTO imroute.conversation VALUES ('t/73/shop', 1, 74);
INSERT INTO imroute.conversation VALUES ('t/41/shop', 1, 42);
INSERT INTO imroute.conversation VALUES ('t/21/shop', 1, 22);
INSERT INTO imroute.conversation VALUES ('t/23/shop', 1, 24);
INSERT INTO imroute.conversation VALUES ('t/77/shop', 1, 78);
INSERT INTO imroute.conversation VALUES ('t/5/shop', 1, 6);
INSERT INTO imroute.conversation VALUES ('t/119/shop', 1, 120);
INSERT INTO imroute.conversation VALUES ('t/31/shop', 1, 32);
INSERT INTO imroute.conversation VALUES ('t/36/shop', 1, 37);


--
-- Data for Name: deletion; Type: TABLE DATA; Schema: imroute; Owner: -
--



--
-- Data for Name: indexed; Type: TABLE DATA; Schema: imroute; Owner: -
--

INSERT INTO imroute.indexed VALUES ('', '', true);


--
-- Data for Name: ledger; Type: TABLE DATA; Schema: imroute; Owner: -
--

INSERT INTO imroute.ledger VALUES ('\x65000663c836b9df80', '\xa801617402637075620300040105a20101020106f5081affffffff0f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9df81', '\xa80161740263626f620300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9df81665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9df82665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9df83', '\xa80161740261320300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9df83665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9df84', '\xa80161740261330300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9df84665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9df85', '\xa80161740261340300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9df85665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9df86', '\xa80161740261350300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9df86665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9df87', '\xa80161740261360300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9df87665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9df88', '\xa80161740261370300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9df88665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9df89', '\xa80161740261380300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9df89665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9df8a', '\xa80161740261390300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9df8a665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9df8b', '\xa8016174026231300300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9df8b665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9df8c', '\xa8016174026231310300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9df8c665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9df8d', '\xa8016174026231320300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9df8d665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9df8e', '\xa8016174026231330300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9df8e665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9df8f', '\xa8016174026231340300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9df8f665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9df90', '\xa8016174026231350300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9df90665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9df91', '\xa8016174026231360300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9df91665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9df92', '\xa8016174026231370300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9df92665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9df93', '\xa8016174026231380300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9df93665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9df94', '\xa8016174026231390300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9df94665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9df95', '\xa8016174026232300300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9df95665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9df96', '\xa8016174026232310300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9df96665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9df97', '\xa8016174026232320300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9df97665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9df98', '\xa8016174026232330300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9df98665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9df99', '\xa8016174026232340300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9df99665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9df9a', '\xa8016174026232350300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9df9a665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9df9b', '\xa8016174026232360300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9df9b665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9df9c', '\xa8016174026232370300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9df9c665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9df9d', '\xa8016174026232380300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9df9d665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9df9e', '\xa8016174026232390300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9df9e665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9df9f', '\xa8016174026233300300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9df9f665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfa0', '\xa8016174026233310300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfa0665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfa1', '\xa8016174026233320300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfa1665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfa2', '\xa8016174026233330300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfa2665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfa3', '\xa8016174026233340300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfa3665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfa4', '\xa8016174026233350300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfa4665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfa5', '\xa8016174026233360300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfa5665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfa6', '\xa8016174026233370300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfa6665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfa7', '\xa8016174026233380300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfa7665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfa8', '\xa8016174026233390300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfa8665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfa9', '\xa8016174026234300300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfa9665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfaa', '\xa8016174026234310300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfaa665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfab', '\xa8016174026234320300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfab665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfac', '\xa8016174026234330300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfac665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfad', '\xa8016174026234340300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfad665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfae', '\xa8016174026234350300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfae665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfaf', '\xa8016174026234360300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfaf665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfb0', '\xa8016174026234370300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfb0665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfb1', '\xa8016174026234380300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfb1665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfb2', '\xa8016174026234390300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfb2665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfb3', '\xa8016174026235300300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfb3665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfb4', '\xa8016174026235310300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfb4665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfb5', '\xa8016174026235320300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x61', '\xa2011b000663c836bc48b20301');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfb5665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfb6', '\xa8016174026235330300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfb6665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfb7', '\xa8016174026235340300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfb7665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfb8', '\xa8016174026235350300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfb8665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfb9', '\xa8016174026235360300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfb9665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfba', '\xa8016174026235370300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfba665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfbb', '\xa8016174026235380300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfbb665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfbc', '\xa8016174026235390300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfbc665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfbd', '\xa8016174026236300300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfbd665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfbe', '\xa8016174026236310300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfbe665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfbf', '\xa8016174026236320300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfbf665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfc0', '\xa8016174026236330300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfc0665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfc1', '\xa8016174026236340300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfc1665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfc2', '\xa8016174026236350300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfc2665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfc3', '\xa8016174026236360300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfc3665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfc4', '\xa8016174026236370300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfc4665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfc5', '\xa8016174026236380300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfc5665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfc6', '\xa8016174026236390300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfc6665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfc7', '\xa8016174026237300300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfc7665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfc8', '\xa8016174026237310300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfc8665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfc9', '\xa8016174026237320300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfc9665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfca', '\xa8016174026237330300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfca665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfcb', '\xa8016174026237340300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfcb665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfcc', '\xa8016174026237350300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfcc665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfcd', '\xa8016174026237360300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfcd665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfce', '\xa8016174026237370300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfce665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfcf', '\xa8016174026237380300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfcf665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfd0', '\xa8016174026237390300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfd0665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfd1', '\xa8016174026238300300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfd1665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfd2', '\xa8016174026238310300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfd2665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfd3', '\xa8016174026238320300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfd3665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfd4', '\xa8016174026238330300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfd4665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfd5', '\xa8016174026238340300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfd5665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfd6', '\xa8016174026238350300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfd6665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfd7', '\xa8016174026238360300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfd7665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfd8', '\xa8016174026238370300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfd8665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfd9', '\xa8016174026238380300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfd9665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfda', '\xa8016174026238390300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfda665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfdb', '\xa8016174026239300300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfdb665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfdc', '\xa8016174026239310300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfdc665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfdd', '\xa8016174026239320300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfdd665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfde', '\xa8016174026239330300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfde665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfdf', '\xa8016174026239340300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfdf665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfe0', '\xa8016174026239350300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfe0665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfe1', '\xa8016174026239360300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfe1665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfe2', '\xa8016174026239370300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfe2665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfe3', '\xa8016174026239380300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfe3665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfe4', '\xa8016174026239390300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfe4665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfe5', '\xa801617402633130300300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfe5665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfe6', '\xa801617402633130310300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfe6665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfe7', '\xa801617402633130320300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfe7665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfe8', '\xa801617402633130330300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfe8665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfe9', '\xa801617402633130340300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfe9665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfea', '\xa801617402633130350300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfea665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfeb', '\xa801617402633130360300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfeb665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfec', '\xa801617402633130370300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfec665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfed', '\xa801617402633130380300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfed665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfee', '\xa801617402633130390300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfee665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfef', '\xa801617402633131300300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfef665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dff0', '\xa801617402633131310300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dff0665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dff1', '\xa801617402633131320300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dff1665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dff2', '\xa801617402633131330300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dff2665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dff3', '\xa801617402633131340300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dff3665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dff4', '\xa801617402633131350300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dff4665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dff5', '\xa801617402633131360300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dff5665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dff6', '\xa801617402633131370300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dff6665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dff7', '\xa801617402633131380300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dff7665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dff8', '\xa801617402633131390300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dff8665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dff9', '\xa801617402633132300300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dff9665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dffa', '\xa801617402633132310300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dffa665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dffb', '\xa801617402633132320300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dffb665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dffc', '\xa801617402633132330300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dffc665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dffd', '\xa801617402633132340300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dffd665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dffe', '\xa801617402633132350300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dffe665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfff', '\xa801617402633132360300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9dfff665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e000', '\xa801617402633132370300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e000665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e001', '\xa801617402633132380300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e001665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e002', '\xa801617402633132390300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e002665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e003', '\xa801617402633133300300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e003665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e004', '\xa801617402633133310300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e004665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e005', '\xa801617402633133320300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e005665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e006', '\xa801617402633133330300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e006665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e007', '\xa801617402633133340300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e007665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e008', '\xa801617402633133350300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e008665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e009', '\xa801617402633133360300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e009665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e00a', '\xa801617402633133370300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e00a665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e00b', '\xa801617402633133380300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e00b665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e00c', '\xa801617402633133390300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e00c665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e00d', '\xa801617402633134300300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e00d665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e00e', '\xa801617402633134310300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e00e665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e00f', '\xa801617402633134320300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e00f665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e010', '\xa801617402633134330300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e010665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e011', '\xa801617402633134340300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e011665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e012', '\xa801617402633134350300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e012665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e013', '\xa801617402633134360300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e013665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e014', '\xa801617402633134370300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e014665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e015', '\xa801617402633134380300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e015665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e016', '\xa801617402633134390300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e016665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e017', '\xa801617402633135300300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e017665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e018', '\xa801617402633135310300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e018665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e019', '\xa801617402633135320300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e019665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e01a', '\xa801617402633135330300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e01a665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e01b', '\xa801617402633135340300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e01b665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e01c', '\xa801617402633135350300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e01c665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e01d', '\xa801617402633135360300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e01d665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e01e', '\xa801617402633135370300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e01e665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e01f', '\xa801617402633135380300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e01f665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e020', '\xa801617402633135390300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e020665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e021', '\xa801617402633136300300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e021665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e022', '\xa801617402633136310300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e022665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e023', '\xa801617402633136320300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e023665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e024', '\xa801617402633136330300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e024665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e025', '\xa801617402633136340300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e025665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e026', '\xa801617402633136350300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e026665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e027', '\xa801617402633136360300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e027665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e028', '\xa801617402633136370300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e028665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e029', '\xa801617402633136380300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e029665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e02a', '\xa801617402633136390300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e02a665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e02b', '\xa801617402633137300300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e02b665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e02c', '\xa801617402633137310300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e02c665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e02d', '\xa801617402633137320300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e02d665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e02e', '\xa801617402633137330300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e02e665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e02f', '\xa801617402633137340300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e02f665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e030', '\xa801617402633137350300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e030665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e031', '\xa801617402633137360300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e031665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e032', '\xa801617402633137370300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e032665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e033', '\xa801617402633137380300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e033665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e034', '\xa801617402633137390300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e034665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e035', '\xa801617402633138300300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e035665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e036', '\xa801617402633138310300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e036665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e037', '\xa801617402633138320300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e037665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e038', '\xa801617402633138330300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e038665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e039', '\xa801617402633138340300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e039665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e03a', '\xa801617402633138350300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e03a665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e03b', '\xa801617402633138360300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e03b665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e03c', '\xa801617402633138370300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e03c665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e03d', '\xa801617402633138380300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e03d665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e03e', '\xa801617402633138390300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e03e665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e03f', '\xa801617402633139300300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e03f665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e040', '\xa801617402633139310300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e040665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e041', '\xa801617402633139320300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e041665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e042', '\xa801617402633139330300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e042665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e043', '\xa801617402633139340300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e043665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e044', '\xa801617402633139350300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e044665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e045', '\xa801617402633139360300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e045665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e046', '\xa801617402633139370300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e046665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e047', '\xa801617402633139380300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e047665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e048', '\xa801617402633139390300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e048665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e049', '\xa801617402633230300300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e049665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e04a', '\xa801617402633230310300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e04a665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e04b', '\xa801617402633230320300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e04b665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e04c', '\xa801617402633230330300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e04c665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e04d', '\xa801617402633230340300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e04d665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e04e', '\xa801617402633230350300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e04e665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e04f', '\xa801617402633230360300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e04f665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e050', '\xa801617402633230370300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e050665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e051', '\xa801617402633230380300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e051665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e052', '\xa801617402633230390300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e052665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e053', '\xa801617402633231300300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e053665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e054', '\xa801617402633231310300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e054665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e055', '\xa801617402633231320300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e055665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e056', '\xa801617402633231330300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e056665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e057', '\xa801617402633231340300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e057665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e058', '\xa801617402633231350300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e058665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e059', '\xa801617402633231360300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e059665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e05a', '\xa801617402633231370300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e05a665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e05b', '\xa801617402633231380300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e05b665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e05c', '\xa801617402633231390300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e05c665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e05d', '\xa801617402633232300300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e05d665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e05e', '\xa801617402633232310300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e05e665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e05f', '\xa801617402633232320300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e05f665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e060', '\xa801617402633232330300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e060665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e061', '\xa801617402633232340300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e061665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e062', '\xa801617402633232350300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e062665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e063', '\xa801617402633232360300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e063665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e064', '\xa801617402633232370300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e064665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e065', '\xa801617402633232380300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e065665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e066', '\xa801617402633232390300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e066665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e067', '\xa801617402633233300300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e067665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e068', '\xa801617402633233310300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e068665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e069', '\xa801617402633233320300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e069665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e06a', '\xa801617402633233330300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e06a665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e06b', '\xa801617402633233340300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e06b665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e06c', '\xa801617402633233350300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e06c665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e06d', '\xa801617402633233360300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e06d665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e06e', '\xa801617402633233370300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e06e665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e06f', '\xa801617402633233380300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e06f665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e070', '\xa801617402633233390300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e070665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e071', '\xa801617402633234300300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e071665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e072', '\xa801617402633234310300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e072665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e073', '\xa801617402633234320300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e073665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e074', '\xa801617402633234330300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e074665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e075', '\xa801617402633234340300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e075665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e076', '\xa801617402633234350300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e076665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e077', '\xa801617402633234360300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e077665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e078', '\xa801617402633234370300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e078665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e079', '\xa801617402633234380300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e079665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e07a', '\xa801617402633234390300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e07a665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e07b', '\xa801617402633235300300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e07b665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e07c', '\xa801617402633235310300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e07c665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e07d', '\xa801617402633235320300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e07d665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e07e', '\xa801617402633235330300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e07e665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e07f', '\xa801617402633235340300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e07f665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e080', '\xa801617402633235350300040106f5081affffffff091b000001a2c29d5eb00f1a00100000');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9e080665ef5ef0364b6939c4ca61f34b393f7b3', '\xa101a40163616c6c030205f50607');
INSERT INTO imroute.ledger VALUES ('\x65000663c836b9df82', '\xac0161740261310302040105a20101020106f507f5081affffffff0b010e18750f1a00100000131b000663c836bc48b1');
INSERT INTO imroute.ledger VALUES ('\x67000663c836bc48b1', '\xa301617402a4011b000663c836bc48b0021103020581070359010781bfe7b583f99803010101010101010101010101010101010101010101010101010101010101010101010101010101010101010101010101010101010101010101010101010101010101010101010101010101010101010101010101010101010101010101010101010101010101010101010101010101010101010101010101010101010101010101010101010101010101010101010101010101010101010101010101010101010101010101010101010101010101010101010101010101010101010101010101010101010101010101010101010101010101010101010101010101010101010101010101010101010101010101010101010101010101010101010101010101');
INSERT INTO imroute.ledger VALUES ('\x6d000663c836bc48b0', '\x02000003616c6c03707562006669727374');
INSERT INTO imroute.ledger VALUES ('\x6e000663c836bc48b0', '\x190100');
INSERT INTO imroute.ledger VALUES ('\x71000663c836b9df820000000000000001', '\x81a4011b000663c836bc48b002110302058107');


--
-- Data for Name: life; Type: TABLE DATA; Schema: imroute; Owner: -
--



--
-- Data for Name: list; Type: TABLE DATA; Schema: imroute; Owner: -
--

INSERT INTO imroute.list VALUES ('t/shop', 129);


--
-- Data for Name: list_entry; Type: TABLE DATA; Schema: imroute; Owner: -
--

INSERT INTO imroute.list_entry VALUES ('t/shop', 't/1/shop', 2, 1, true);
INSERT INTO imroute.list_entry VALUES ('t/shop', 't/10/shop', 11, 1, false);
INSERT INTO imroute.list_entry VALUES ('t/shop', 't/100/shop', 101, 1, false);
INSERT INTO imroute.list_entry VALUES ('t/shop', 't/101/shop', 102, 1, false);
INSERT INTO imroute.list_entry VALUES ('t/shop', 't/102/shop', 103, 1, false);
INSERT INTO imroute.list_entry VALUES ('t/shop', 't/103/shop', 104, 1, false);
INSERT INTO imroute.list_entry VALUES ('t/shop', 't/104/shop', 105, 1, false);
INSERT INTO imroute.list_entry VALUES ('t/shop', 't/105/shop', 106, 1, false);
INSERT INTO imroute.list_entry VALUES ('t/shop', 't/106/shop', 107, 1, false);
INSERT INTO imroute.list_entry VALUES ('t/shop', 't/107/shop', 108, 1, false);
INSERT INTO imroute.list_entry VALUES ('t/shop', 't/108/shop', 109, 1, false);
INSERT INTO imroute.list_entry VALUES ('t/shop', 't/109/shop', 110, 1, false);
INSERT INTO imroute.list_entry VALUES ('t/shop', 't/11/shop', 12, 1, false);
INSERT INTO imroute.list_entry VALUES ('t/shop', 't/110/shop', 111, 1, false);
INSERT INTO imroute.list_entry VALUES ('t/shop', 't/111/shop', 112, 1, false);
INSERT INTO imroute.list_entry VALUES ('t/shop', 't/112/shop', 113, 1, false);
INSERT INTO imroute.list_entry VALUES ('t/shop', 't/113/shop', 114, 1, false);
INSERT INTO imroute.list_entry VALUES ('t/shop', 't/114/shop', 115, 1, false);
INSERT INTO imroute.list_entry VALUES ('t/shop', 't/115/shop', 116, 1, false);
INSERT INTO imroute.list_entry VALUES ('t/shop', 't/116/shop', 117, 1, false);
INSERT INTO imroute.list_entry VALUES ('t/shop', 't/117/shop', 118, 1, false);
INSERT INTO imroute.list_entry VALUES ('t/shop', 't/118/shop', 119, 1, false);
INSERT INTO imroute.list_entry VALUES ('t/shop', 't/119/shop', 120, 1, false);
INSERT INTO imroute.list_entry VALUES ('t/shop', 't/12/shop', 13, 1, false);
INSERT INTO imroute.list_entry VALUES ('t/shop', 't/120/shop', 121, 1, false);
INSERT INTO imroute.list_entry VALUES ('t/shop', 't/121/shop', 122, 1, false);
INSERT INTO imroute.list_entry VALUES ('t/shop', 't/122/shop', 123, 1, false);
INSERT INTO imroute.list_entry VALUES ('t/shop', 't/123/shop', 124, 1, false);
INSERT INTO imroute.list_entry VALUES ('t/shop', 't/124/shop', 125, 1, false);
INSERT INTO imroute.list_entry VALUES ('t/shop', 't/125/shop', 126, 1, false);
INSERT INTO imroute.list_entry VALUES ('t/shop', 't/126/shop', 127, 1, false);
INSERT INTO imroute.list_entry VALUES ('t/shop', 't/127/shop', 128, 1, false);
INSERT INTO imroute.list_entry VALUES ('t/shop', 't/128/shop', 129, 1, false);
INSERT INTO imroute.list_entry VALUES ('t/shop', 't/129/shop', 130, 1, false);
INSERT INTO imroute.list_entry VALUES ('t/shop', 't/13/shop', 14, 1, false);
INSERT INTO imroute.list_entry VALUES ('t/shop', 't/130/shop', 131, 1, false);
INSERT INTO imroute.list_entry VALUES ('t/shop', 't/14/shop', 15, 1, false);
INSERT INTO imroute.list_entry VALUES ('t/shop', 't/15/shop', 16, 1, false);
INSERT INTO imroute.list_entry VALUES ('t/shop', 't/16/shop', 17, 1, false);
INSERT INTO imroute.list_entry VALUES ('t/shop', 't/17/shop', 18, 1, false);
INSERT INTO imroute.list_entry VALUES ('t/shop', 't/18/shop', 19, 1, false);
INSERT INTO imroute.list_entry VALUES ('t/shop', 't/19/shop', 20, 1, false);
INSERT INTO imroute.list_entry VALUES ('t/shop', 't/2/shop', 3, 1, false);
INSERT INTO imroute.list_entry VALUES ('t/shop', 't/20/shop', 21, 1, false);
INSERT INTO imroute.list_entry VALUES ('t/shop', 't/21/shop', 22, 1, false);
INSERT INTO imroute.list_entry VALUES ('t/shop', 't/22/shop', 23, 1, false);
INSERT INTO imroute.list_entry VALUES ('t/shop', 't/23/shop', 24, 1, false);
INSERT INTO imroute.list_entry VALUES ('t/shop', 't/24/shop', 25, 1, false);
INSERT INTO imroute.list_entry VALUES ('t/shop', 't/25/shop', 26, 1, false);
INSERT INTO imroute.list_entry VALUES ('t/shop', 't/26/shop', 27, 1, false);
INSERT INTO imroute.list_entry VALUES ('t/shop', 't/27/shop', 28, 1, false);
INSERT INTO imroute.list_entry VALUES ('t/shop', 't/28/shop', 29, 1, false);
INSERT INTO imroute.list_entry VALUES ('t/shop', 't/29/shop', 30, 1, false);
INSERT INTO imroute.list_entry VALUES ('t/shop', 't/3/shop', 4, 1, false);
INSERT INTO imroute.list_entry VALUES ('t/shop', 't/30/shop', 31, 1, false);
INSERT INTO imroute.list_entry VALUES ('t/shop', 't/31/shop', 32, 1, false);
INSERT INTO imroute.list_entry VALUES ('t/shop', 't/32/shop', 33, 1, false);
INSERT INTO imroute.list_entry VALUES ('t/shop', 't/33/shop', 34, 1, false);
INSERT INTO imroute.list_entry VALUES ('t/shop', 't/34/shop', 35, 1, false);
INSERT INTO imroute.list_entry VALUES ('t/shop', 't/35/shop', 36, 1, false);
INSERT INTO imroute.list_entry VALUES ('t/shop', 't/36/shop', 37, 1, false);
INSERT INTO imroute.list_entry VALUES ('t/shop', 't/37/shop', 38, 1, false);
INSERT INTO imroute.list_entry VALUES ('t/shop', 't/38/shop', 39, 1, false);
INSERT INTO imroute.list_entry VALUES ('t/shop', 't/39/shop', 40, 1, false);
INSERT INTO imroute.list_entry VALUES ('t/shop', 't/4/shop', 5, 1, false);
INSERT INTO imroute.list_entry VALUES ('t/shop', 't/40/shop', 41, 1, false);
INSERT INTO imroute.list_entry VALUES ('t/shop', 't/41/shop', 42, 1, false);
INSERT INTO imroute.list_entry VALUES ('t/shop', 't/42/shop', 43, 1, false);
INSERT INTO imroute.list_entry VALUES ('t/shop', 't/43/shop', 44, 1, false);
INSERT INTO imroute.list_entry VALUES ('t/shop', 't/44/shop', 45, 1, false);
INSERT INTO imroute.list_entry VALUES ('t/shop', 't/45/shop', 46, 1, false);
INSERT INTO imroute.list_entry VALUES ('t/shop', 't/46/shop', 47, 1, false);
INSERT INTO imroute.list_entry VALUES ('t/shop', 't/47/shop', 48, 1, false);
INSERT INTO imroute.list_entry VALUES ('t/shop', 't/48/shop', 49, 1, false);
INSERT INTO imroute.list_entry VALUES ('t/shop', 't/49/shop', 50, 1, false);
INSERT INTO imroute.list_entry VALUES ('t/shop', 't/5/shop', 6, 1, false);
INSERT INTO imroute.list_entry VALUES ('t/shop', 't/50/shop', 51, 1, false);
INSERT INTO imroute.list_entry VALUES ('t/shop', 't/51/shop', 52, 1, false);
INSERT INTO imroute.list_entry VALUES ('t/shop', 't/52/shop', 53, 1, false);
INSERT INTO imroute.list_entry VALUES ('t/shop', 't/53/shop', 54, 1, false);
INSERT INTO imroute.list_entry VALUES ('t/shop', 't/54/shop', 55, 1, false);
INSERT INTO imroute.list_entry VALUES ('t/shop', 't/55/shop', 56, 1, false);
INSERT INTO imroute.list_entry VALUES ('t/shop', 't/56/shop', 57, 1, false);
INSERT INTO imroute.list_entry VALUES ('t/shop', 't/57/shop', 58, 1, false);
INSERT INTO imroute.list_entry VALUES ('t/shop', 't/58/shop', 59, 1, false);
INSERT INTO imroute.list_entry VALUES ('t/shop', 't/59/shop', 60, 1, false);
INSERT INTO imroute.list_entry VALUES ('t/shop', 't/6/shop', 7, 1, false);
INSERT INTO imroute.list_entry VALUES ('t/shop', 't/60/shop', 61, 1, false);
INSERT INTO imroute.list_entry VALUES ('t/shop', 't/61/shop', 62, 1, false);
INSERT INTO imroute.list_entry VALUES ('t/shop', 't/62/shop', 63, 1, false);
INSERT INTO imroute.list_entry VALUES ('t/shop', 't/63/shop', 64, 1, false);
INSERT INTO imroute.list_entry VALUES ('t/shop', 't/64/shop', 65, 1, false);
INSERT INTO imroute.list_entry VALUES ('t/shop', 't/65/shop', 66, 1, false);
INSERT INTO imroute.list_entry VALUES ('t/shop', 't/66/shop', 67, 1, false);
INSERT INTO imroute.list_entry VALUES ('t/shop', 't/67/shop', 68, 1, false);
INSERT INTO imroute.list_entry VALUES ('t/shop', 't/68/shop', 69, 1, false);
INSERT INTO imroute.list_entry VALUES ('t/shop', 't/69/shop', 70, 1, false);
INSERT INTO imroute.list_entry VALUES ('t/shop', 't/7/shop', 8, 1, false);
INSERT INTO imroute.list_entry VALUES ('t/shop', 't/70/shop', 71, 1, false);
INSERT INTO imroute.list_entry VALUES ('t/shop', 't/71/shop', 72, 1, false);
INSERT INTO imroute.list_entry VALUES ('t/shop', 't/72/shop', 73, 1, false);
INSERT INTO imroute.list_entry VALUES ('t/shop', 't/73/shop', 74, 1, false);
INSERT INTO imroute.list_entry VALUES ('t/shop', 't/74/shop', 75, 1, false);
INSERT INTO imroute.list_entry VALUES ('t/shop', 't/75/shop', 76, 1, false);
INSERT INTO imroute.list_entry VALUES ('t/shop', 't/76/shop', 77, 1, false);
INSERT INTO imroute.list_entry VALUES ('t/shop', 't/77/shop', 78, 1, false);
INSERT INTO imroute.list_entry VALUES ('t/shop', 't/78/shop', 79, 1, false);
INSERT INTO imroute.list_entry VALUES ('t/shop', 't/79/shop', 80, 1, false);
INSERT INTO imroute.list_entry VALUES ('t/shop', 't/8/shop', 9, 1, false);
INSERT INTO imroute.list_entry VALUES ('t/shop', 't/80/shop', 81, 1, false);
INSERT INTO imroute.list_entry VALUES ('t/shop', 't/81/shop', 82, 1, false);
INSERT INTO imroute.list_entry VALUES ('t/shop', 't/82/shop', 83, 1, false);
INSERT INTO imroute.list_entry VALUES ('t/shop', 't/83/shop', 84, 1, false);
INSERT INTO imroute.list_entry VALUES ('t/shop', 't/84/shop', 85, 1, false);
INSERT INTO imroute.list_entry VALUES ('t/shop', 't/85/shop', 86, 1, false);
INSERT INTO imroute.list_entry VALUES ('t/shop', 't/86/shop', 87, 1, false);
INSERT INTO imroute.list_entry VALUES ('t/shop', 't/87/shop', 88, 1, false);
INSERT INTO imroute.list_entry VALUES ('t/shop', 't/88/shop', 89, 1, false);
INSERT INTO imroute.list_entry VALUES ('t/shop', 't/89/shop', 90, 1, false);
INSERT INTO imroute.list_entry VALUES ('t/shop', 't/9/shop', 10, 1, false);
INSERT INTO imroute.list_entry VALUES ('t/shop', 't/90/shop', 91, 1, false);
INSERT INTO imroute.list_entry VALUES ('t/shop', 't/91/shop', 92, 1, false);
INSERT INTO imroute.list_entry VALUES ('t/shop', 't/92/shop', 93, 1, false);
INSERT INTO imroute.list_entry VALUES ('t/shop', 't/93/shop', 94, 1, false);
INSERT INTO imroute.list_entry VALUES ('t/shop', 't/94/shop', 95, 1, false);
INSERT INTO imroute.list_entry VALUES ('t/shop', 't/95/shop', 96, 1, false);
INSERT INTO imroute.list_entry VALUES ('t/shop', 't/96/shop', 97, 1, false);
INSERT INTO imroute.list_entry VALUES ('t/shop', 't/97/shop', 98, 1, false);
INSERT INTO imroute.list_entry VALUES ('t/shop', 't/98/shop', 99, 1, false);
INSERT INTO imroute.list_entry VALUES ('t/shop', 't/99/shop', 100, 1, false);


--
-- Data for Name: member; Type: TABLE DATA; Schema: imroute; Owner: -
--

INSERT INTO imroute.member VALUES ('t/shop', 't/23/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/57', 't/57/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/84', 't/84/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't/102/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't/29/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/63', 't/63/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't/97/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/99', 't/99/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't/14/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't/46/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't/51/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't/54/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't/82/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/86', 't/86/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't/88/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't/127/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/1', 't/1/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/4', 't/4/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/39', 't/39/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/77', 't/77/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't/77/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't/114/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/2', 't/2/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't/68/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/74', 't/74/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/93', 't/93/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/96', 't/96/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't/116/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't/50/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't/9/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't/17/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/32', 't/32/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't/78/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't/16/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't/22/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't/30/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't/95/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't/118/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/124', 't/124/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/6', 't/6/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/11', 't/11/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't/13/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't/27/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/43', 't/43/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't/104/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/5', 't/5/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't/42/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/120', 't/120/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/18', 't/18/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/45', 't/45/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't/101/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't/32/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/33', 't/33/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't/35/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/37', 't/37/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/91', 't/91/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/34', 't/34/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/110', 't/110/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/38', 't/38/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/98', 't/98/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't/4/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/10', 't/10/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't/20/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/31', 't/31/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't/37/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't/44/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/80', 't/80/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't/33/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't/73/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't/86/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/100', 't/100/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't/121/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't/7/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't/8/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/27', 't/27/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't/47/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't/72/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/75', 't/75/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/97', 't/97/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't/62/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/64', 't/64/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/79', 't/79/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't/119/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't:team', 0, 0, 0, 1);
INSERT INTO imroute.member VALUES ('t/16', 't/16/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/9', 't/9/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/22', 't/22/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/35', 't/35/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/41', 't/41/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/104', 't/104/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't/3/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't/21/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't/94/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't/124/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/125', 't/125/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/44', 't/44/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't/64/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/119', 't/119/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/8', 't/8/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/46', 't/46/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/65', 't/65/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't/83/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't/79/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't/90/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't/55/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't/85/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/13', 't/13/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't/75/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/103', 't/103/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/115', 't/115/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't/122/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't/36/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/87', 't/87/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/19', 't/19/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/28', 't/28/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/52', 't/52/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't/53/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't/61/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't/109/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/23', 't/23/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/24', 't/24/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/49', 't/49/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/53', 't/53/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't/126/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't/100/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't/12/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't/58/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/60', 't/60/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/69', 't/69/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't/117/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't/125/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/26', 't/26/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't/45/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/55', 't/55/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't/28/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't/56/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/62', 't/62/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/72', 't/72/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't/110/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/118', 't/118/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/54', 't/54/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/61', 't/61/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't/89/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't/99/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/117', 't/117/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/122', 't/122/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/111', 't/111/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't/69/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/70', 't/70/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/123', 't/123/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't/38/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't/59/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't/81/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't/96/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/107', 't/107/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/29', 't/29/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/12', 't/12/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/94', 't/94/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/14', 't/14/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't/15/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/21', 't/21/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't/24/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/25', 't/25/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't/26/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't/31/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't/115/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't/25/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't/6/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't/84/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't/103/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/114', 't/114/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't/123/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/17', 't/17/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't/34/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/73', 't/73/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't/107/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't/5/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't/60/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/78', 't/78/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/116', 't/116/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/121', 't/121/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't/128/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't/129/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/7', 't/7/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/42', 't/42/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't/57/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/92', 't/92/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/95', 't/95/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/112', 't/112/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't/10/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't/63/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't/70/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/89', 't/89/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't/105/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/130', 't/130/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/3', 't/3/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't/66/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't/80/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't/111/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't/49/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't/74/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/30', 't/30/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't/39/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't/93/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/108', 't/108/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/109', 't/109/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/67', 't/67/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't/71/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't/98/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/102', 't/102/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't/112/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/113', 't/113/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't/11/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't/19/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't/43/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/50', 't/50/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/56', 't/56/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/85', 't/85/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't/108/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't/113/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't/1/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/36', 't/36/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't/48/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/66', 't/66/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/68', 't/68/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/71', 't/71/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't/120/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't/130/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/20', 't/20/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't/40/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't/87/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/88', 't/88/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/90', 't/90/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't/91/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/51', 't/51/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't/67/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/76', 't/76/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/105', 't/105/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/127', 't/127/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/129', 't/129/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/15', 't/15/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/47', 't/47/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't/52/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/101', 't/101/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't/106/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/83', 't/83/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't/92/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't/2/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/40', 't/40/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't/76/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/82', 't/82/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't/18/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/48', 't/48/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/128', 't/128/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't/41/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/58', 't/58/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/59', 't/59/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/shop', 't/65/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/81', 't/81/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/106', 't/106/shop', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('t/126', 't/126/shop', 0, 0, 0, 0);


--
-- Data for Name: note; Type: TABLE DATA; Schema: imroute; Owner: -
--

INSERT INTO imroute.note VALUES ('t/shop', '\x700031', '\x01', 100, 132, 0);


--
-- Data for Name: progress; Type: TABLE DATA; Schema: imroute; Owner: -
--

INSERT INTO imroute.progress VALUES (6, 0, 132, 0, 0, NULL);


--
-- Data for Name: rule; Type: TABLE DATA; Schema: imroute; Owner: -
--



--
-- Data for Name: sender; Type: TABLE DATA; Schema: imroute; Owner: -
--

INSERT INTO imroute.sender VALUES (1, 130, '2026-12-29 16:23:43.024+00');


--
-- Data for Name: span; Type: TABLE DATA; Schema: imroute; Owner: -
--



--
-- Data for Name: usage; Type: TABLE DATA; Schema: imroute; Owner: -
--

INSERT INTO imroute.usage VALUES ('t', 65285, 131, 0);


--
-- Name: change change_pkey; Type: CONSTRAINT; Schema: imroute; Owner: -
--

ALTER TABLE ONLY imroute.change
    ADD CONSTRAINT change_pkey PRIMARY KEY (at);


--
-- Name: conversation conversation_pkey; Type: CONSTRAINT; Schema: imroute; Owner: -
--

ALTER TABLE ONLY imroute.conversation
    ADD CONSTRAINT conversation_pkey PRIMARY KEY (name);


--
-- Name: deletion deletion_pkey; Type: CONSTRAINT; Schema: imroute; Owner: -
--

ALTER TABLE ONLY imroute.deletion
    ADD CONSTRAINT deletion_pkey PRIMARY KEY (conversation);


--
-- Name: ledger ledger_pkey; Type: CONSTRAINT; Schema: imroute; Owner: -
--

ALTER TABLE ONLY imroute.ledger
    ADD CONSTRAINT ledger_pkey PRIMARY KEY (key);


--
-- Name: life life_pkey; Type: CONSTRAINT; Schema: imroute; Owner: -
--

ALTER TABLE ONLY imroute.life
    ADD CONSTRAINT life_pkey PRIMARY KEY (began);


--
-- Name: list_entry list_entry_pkey; Type: CONSTRAINT; Schema: imroute; Owner: -
--

ALTER TABLE ONLY imroute.list_entry
    ADD CONSTRAINT list_entry_pkey PRIMARY KEY (conversation, who);


--
-- Name: list list_pkey; Type: CONSTRAINT; Schema: imroute; Owner: -
--

ALTER TABLE ONLY imroute.list
    ADD CONSTRAINT list_pkey PRIMARY KEY (who);


--
-- Name: member member_pkey; Type: CONSTRAINT; Schema: imroute; Owner: -
--

ALTER TABLE ONLY imroute.member
    ADD CONSTRAINT member_pkey PRIMARY KEY (who, conversation);


--
-- Name: note note_pkey; Type: CONSTRAINT; Schema: imroute; Owner: -
--

ALTER TABLE ONLY imroute.note
    ADD CONSTRAINT note_pkey PRIMARY KEY (conversation, key);


--
-- Name: progress progress_pkey; Type: CONSTRAINT; Schema: imroute; Owner: -
--

ALTER TABLE ONLY imroute.progress
    ADD CONSTRAINT progress_pkey PRIMARY KEY (version);


--
-- Name: rule rule_pkey; Type: CONSTRAINT; Schema: imroute; Owner: -
--

ALTER TABLE ONLY imroute.rule
    ADD CONSTRAINT rule_pkey PRIMARY KEY (scope);


--
-- Name: sender sender_pkey; Type: CONSTRAINT; Schema: imroute; Owner: -
--

ALTER TABLE ONLY imroute.sender
    ADD CONSTRAINT sender_pkey PRIMARY KEY (sender);


--
-- Name: span span_pkey; Type: CONSTRAINT; Schema: imroute; Owner: -
--

ALTER TABLE ONLY imroute.span
    ADD CONSTRAINT span_pkey PRIMARY KEY (who, conversation, joined);


--
-- Name: usage usage_pkey; Type: CONSTRAINT; Schema: imroute; Owner: -
--

ALTER TABLE ONLY imroute.usage
    ADD CONSTRAINT usage_pkey PRIMARY KEY (tenant);


--
-- Name: change_author; Type: INDEX; Schema: imroute; Owner: -
--

CREATE INDEX change_author ON imroute.change USING btree (split_part(author, '/'::text, 1), conversation) WHERE ((kind = 1) AND (conversation ~ '^[^/]*:'::text));


--
-- Name: change_left; Type: INDEX; Schema: imroute; Owner: -
--

CREATE INDEX change_left ON imroute.change USING btree (split_part(author, '/'::text, 1), at) WHERE (kind = 5);


--
-- Name: change_place; Type: INDEX; Schema: imroute; Owner: -
--

CREATE INDEX change_place ON imroute.change USING btree (conversation, place, at) INCLUDE (kind, author, size, gone);


--
-- Name: change_sender; Type: INDEX; Schema: imroute; Owner: -
--

CREATE INDEX change_sender ON imroute.change USING btree (sender, id) WHERE (kind = 1);


--
-- Name: list_rank; Type: INDEX; Schema: imroute; Owner: -
--

CREATE INDEX list_rank ON imroute.list_entry USING btree (who, at) WHERE (at > 0);


--
-- Name: member_conversation; Type: INDEX; Schema: imroute; Owner: -
--

CREATE INDEX member_conversation ON imroute.member USING btree (conversation);


--
-- Name: span_open; Type: INDEX; Schema: imroute; Owner: -
--

CREATE INDEX span_open ON imroute.span USING btree (conversation, until) WHERE ((cleared = 0) AND (until > joined));


--
-- Name: change usage_delete; Type: TRIGGER; Schema: imroute; Owner: -
--

CREATE TRIGGER usage_delete AFTER DELETE ON imroute.change REFERENCING OLD TABLE AS old_rows FOR EACH STATEMENT EXECUTE FUNCTION imroute.count_usage();


--
-- Name: change usage_insert; Type: TRIGGER; Schema: imroute; Owner: -
--

CREATE TRIGGER usage_insert AFTER INSERT ON imroute.change REFERENCING NEW TABLE AS new_rows FOR EACH STATEMENT EXECUTE FUNCTION imroute.count_usage();


--
-- Name: change usage_update; Type: TRIGGER; Schema: imroute; Owner: -
--

CREATE TRIGGER usage_update AFTER UPDATE ON imroute.change REFERENCING OLD TABLE AS old_rows NEW TABLE AS new_rows FOR EACH STATEMENT EXECUTE FUNCTION imroute.count_usage();


--
-- PostgreSQL database dump complete
--


